import jsonPatch, { type Operation } from 'fast-json-patch';
import { badRequest, StatusError } from '../status-error.ts';

/** Errors of a well-formed patch. */
const DOES_NOT_FIT = /^TEST_|_UNRESOLVABLE$|_CANNOT_ADD$|_ARRAY_INDEX$|_OUT_OF_BOUNDS$/;

/** Applies a JSON Patch (RFC 6902) to a copy of `document`. Throws BadRequest, or Invalid when a step does not fit. */
export function applyJsonPatch(document: unknown, patch: unknown): unknown {
  try {
    return jsonPatch.applyPatch(structuredClone(document), patch as Operation[], true).newDocument;
  } catch (error) {
    const { name, message } = error as Error;
    // Later lines quote the whole object.
    const [why] = message.split('\n', 1);
    if (!DOES_NOT_FIT.test(name)) throw badRequest(`the JSON patch is invalid: ${why}`);
    throw new StatusError(422, 'Invalid', `the JSON patch does not fit the object: ${why}`);
  }
}
