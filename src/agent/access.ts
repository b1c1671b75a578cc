import * as z from 'zod';
import { assertNever } from '../base/assert.ts';
import { Failure } from '../base/failure.ts';
import type { Logger } from '../base/log.ts';
import { parseTenantId, type TenantId } from '../domain/ids.ts';
import type { TokenVerifier } from '../http/token-verifier.ts';

/**
 * Who may call a route when the agent requires tokens.
 * `SafekeeperOnly`: only a token with all permissions on this safekeeper.
 * `TenantOfPath`: such a token, or the token of the tenant that the request's path names.
 * `TenantOfBody`: the same for the tenant that the body names. The handler checks that after reading the body.
 */
export type Access = 'Anyone' | 'TenantOfPath' | 'TenantOfBody' | 'SafekeeperOnly';

/** The permissions of a caller. If the agent requires no tokens, every caller has those of `Safekeeper`. */
export type Caller =
  /** May call only routes that are open to anyone. */
  | { readonly kind: 'Anyone' }
  | { readonly kind: 'Tenant'; readonly tenantId: TenantId }
  | { readonly kind: 'Safekeeper' };

/** The JWT claims that a safekeeper accepts. Tokens with other scopes are meant for other Neon services. */
const claimsSchema = z.discriminatedUnion('scope', [
  z.object({ scope: z.literal('safekeeperdata') }),
  z.object({ scope: z.literal('tenant'), tenant_id: z.string() }),
]);

/**
 * Identifies the caller by the `Authorization` header. Throws the errors of safekeepers: a Failure `TokenMissing` (401)
 * or `TokenRefused` (403). Only the log says why a token was refused.
 */
export async function identifyCaller(
  verifier: TokenVerifier | undefined,
  authorization: string | undefined,
  log: Logger,
): Promise<Caller> {
  if (verifier === undefined) return { kind: 'Safekeeper' };
  const verdict = await verifier.verify(authorization);
  switch (verdict.kind) {
    case 'Missing':
      throw tokenMissing('missing authorization header');
    case 'Malformed':
      throw tokenMissing('malformed authorization header');
    case 'Refused':
      log.warn({ problem: verdict.problem }, 'a token is refused');
      throw tokenRefused();
    case 'Valid':
      return callerOf(verdict.claims, log);
  }
}

/** Throws a Failure `TokenRefused` when the caller must not call the route. */
export function requireAccess(caller: Caller, access: Access, pathTenantId: string | undefined): void {
  switch (access) {
    case 'Anyone':
    case 'TenantOfBody':
      return;
    case 'TenantOfPath':
      requireTenant(caller, parseTenantId(pathTenantId ?? ''));
      return;
    case 'SafekeeperOnly':
      if (caller.kind !== 'Safekeeper') throw tokenRefused();
      return;
    default:
      assertNever(access);
  }
}

/** Throws a Failure `TokenRefused` for another tenant's token. An unreadable id (undefined) belongs to no tenant. */
export function requireTenant(caller: Caller, tenantId: TenantId | undefined): void {
  if (caller.kind === 'Safekeeper') return;
  if (caller.kind !== 'Tenant' || caller.tenantId !== tenantId) throw tokenRefused();
}

function callerOf(claims: unknown, log: Logger): Caller {
  const parsed = claimsSchema.safeParse(claims);
  if (parsed.data?.scope === 'safekeeperdata') return { kind: 'Safekeeper' };
  const tenantId = parseTenantId(parsed.data?.tenant_id ?? '');
  if (tenantId !== undefined) return { kind: 'Tenant', tenantId };
  log.warn({ problem: "the token's claims are not valid for a safekeeper" }, 'a token is refused');
  throw tokenRefused();
}

function tokenMissing(message: string): Failure {
  return new Failure('TokenMissing', message, { retry: 'after-change' });
}

/** Like safekeepers, it does not tell the caller what is wrong with the token. */
function tokenRefused(): Failure {
  return new Failure('TokenRefused', 'JWT authentication error', { retry: 'after-change' });
}
