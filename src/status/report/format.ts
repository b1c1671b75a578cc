import { printableOutput } from '../../base/text.ts';

/** A part of a report. */
export interface Section {
  /** One word. */
  readonly title: string;
  /** A short description of the section's content, or the reason why the section is empty. */
  readonly about: string;
  readonly text: string;
}

const SECRETS: ReadonlyArray<readonly [RegExp, string]> = [
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]*(-----END [A-Z ]*PRIVATE KEY-----)?/g, '[private key]'],
  [/\beyJ[\w-]+\.[\w-]+\.[\w-]*/g, '[token]'],
  [/\b(bearer|basic)\s+[\w.~+/-]{8,}=*/gi, '$1 [token]'],
  [/(?<=:\/\/)[^\s/@]+(?=@)/g, '[credentials]'],
];

/** Removes everything that looks like a secret. */
export function withoutSecrets(text: string): string {
  return SECRETS.reduce((rest, [pattern, instead]) => rest.replaceAll(pattern, instead), text);
}

export function formatReport(sections: readonly Section[], time: string): string {
  const parts = sections.map(({ title, about, text }) => `\n==== ${title}: ${about}\n\n${text.trimEnd()}\n`);
  return printableOutput(withoutSecrets(`Report on safekeepers, ${time}\n${parts.join('')}`));
}
