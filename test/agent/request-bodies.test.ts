import { describe, expect, test } from 'vitest';
import {
  parseCreateBody,
  parseMembershipBody,
  parsePullBody,
  parseTermBumpBody,
} from '../../src/agent/request-parsing.ts';
import { Failure } from '../../src/base/failure.ts';
import { formatLsn } from '../../src/domain/lsn.ts';
import { readRecordedCase, requestBody } from '../support/agent/recorded-case.ts';

const TENANT = '1'.repeat(32);
const TIMELINE = 'a'.repeat(32);

function problemOf(parse: (text: string) => unknown, text: string): string {
  try {
    parse(text);
  } catch (error) {
    if (error instanceof Failure && error.reason === 'InvalidRequest') return error.message;
    throw error;
  }
  throw new Error(`was accepted: ${text}`);
}

describe('the error for a refused body names the field and its form', () => {
  test.each([
    ['create', 'create_bad_id', parseCreateBody, 'timeline_id: must be a timeline id of 32 hex digits'],
    ['create', 'create_bad_json', parseCreateBody, 'not valid JSON: '],
    ['create', 'create_bad_lsn', parseCreateBody, 'start_lsn: must be an LSN like 0/466DF60'],
    ['create', 'create_lsn_number', parseCreateBody, 'start_lsn: must be an LSN like 0/466DF60'],
    ['create', 'create_missing_field', parseCreateBody, ': is missing'],
    ['pull', 'pull_bad_tenant', parsePullBody, 'tenant_id: must be a tenant id of 32 hex digits'],
    ['pull', 'pull_hosts_not_list', parsePullBody, 'http_hosts: must be a list'],
    ['pull', 'pull_missing_hosts', parsePullBody, 'http_hosts: is missing'],
    ['pull', 'pull_short_timeline', parsePullBody, 'timeline_id: must be a timeline id of 32 hex digits'],
    ['term_bump', 'term_bump_bad', parseTermBumpBody, 'term: must be an unsigned 64-bit integer'],
    ['term_bump', 'term_bump_negative', parseTermBumpBody, 'term: must be an unsigned 64-bit integer'],
  ] as const)('%s/%s', (group, name, parse, problem) => {
    const message = problemOf(parse, requestBody(readRecordedCase(group, name)));
    expect(message).toMatch(/^Failed to parse json request: /);
    expect(message).toContain(problem);
  });

  test.each([parseCreateBody, parsePullBody, parseTermBumpBody])('no body at all', (parse) => {
    expect(problemOf(parse, '')).toBe('missing request body');
  });
});

describe('accepted bodies', () => {
  test('a creation keeps 64-bit integers exact and ignores unknown fields', () => {
    const body = parseCreateBody(requestBody(readRecordedCase('create', 'create_extra_field')));
    expect(body.systemId).toBe(7711123713686317059n);
    expect(formatLsn(body.startLsn)).toBe('0/466DF60');
    expect(body.membership.members.map((member) => member.id)).toEqual([1n, 2n, 3n]);
    expect(body.commitLsn).toBeUndefined();
  });

  test('a joint configuration', () => {
    const body = parseCreateBody(requestBody(readRecordedCase('create', 'create_joint_mconf')));
    expect(body.membership.newMembers?.map((member) => member.id)).toEqual([1n, 2n, 4n]);
  });

  test('a pull with null in optional fields and ids in upper case', () => {
    const text = `{"tenant_id":"${TENANT}","timeline_id":"${TIMELINE.toUpperCase()}","http_hosts":["http://a"],"mconf":null,"ignore_tombstone":null}`;
    expect(parsePullBody(text)).toEqual({
      tenantId: TENANT,
      timelineId: TIMELINE,
      httpHosts: ['http://a'],
      membership: undefined,
      ignoreTombstone: false,
    });
  });

  test('a term bump without a term', () => {
    expect(parseTermBumpBody('{}')).toBeUndefined();
    expect(parseTermBumpBody(' {"term" : null } ')).toBeUndefined();
    expect(parseTermBumpBody('{"term": 18446744073709551615}')).toBe(2n ** 64n - 1n);
  });
});

describe('hostile bodies', () => {
  test.each([
    ['{"term":1', 'not valid JSON'],
    ['{"term":1}x', 'not valid JSON'],
    ['{"term":1.5}', 'term: must be an unsigned 64-bit integer'],
    ['{"term":18446744073709551616}', 'term: must be an unsigned 64-bit integer'],
    ['"x"', 'the body: '],
    ['{"__proto__":{"term":1}}', '__proto__'],
    [`{"x":${'['.repeat(100_000)}`, 'nested more than 128 levels deep'],
  ])('body %#', (text, problem) => {
    expect(problemOf(parseTermBumpBody, text)).toContain(problem);
  });

  test('more hosts or members than there can be', () => {
    const many = <Item>(item: Item) => Array.from({ length: 65 }, () => item);
    const ids = { tenant_id: TENANT, timeline_id: TIMELINE };
    const hosts = JSON.stringify({ ...ids, http_hosts: many('http://a') });
    expect(problemOf(parsePullBody, hosts)).toContain('http_hosts: must have at most 64 items');
    const members = many({ id: 1, host: 'sk-1', pg_port: 5454 });
    for (const lists of [{ members }, { members: [], new_members: members }]) {
      const text = JSON.stringify({ generation: 1, ...lists });
      expect(problemOf(parseMembershipBody, text)).toContain('must have at most 64 members');
    }
  });
});
