import type { Clock } from '../../base/clock.ts';
import { Failure } from '../../base/failure.ts';
import type { TenantTimelineId } from '../../domain/ids.ts';
import { formatLsn, type Lsn, lsn } from '../../domain/lsn.ts';
import type { Term } from '../../domain/term.ts';

/** A connection that is read as in `src/http/socket-reader.ts`. */
export interface WalConnection {
  /** Returns the next chunk, or undefined when the connection has ended. The caller may modify the bytes. */
  read(): Promise<Uint8Array | undefined>;
  /** Sends each character of `text` as one byte. */
  write(text: string): void;
}

export interface WalStreamRequest {
  readonly timeline: TenantTimelineId;
  readonly from: Lsn;
  /**
   * With the safekeeper's term the stream goes up to flush_lsn, and breaks when the term changes. Without it the stream
   * goes up to commit_lsn.
   */
  readonly term: Term | undefined;
  readonly token: string | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Safekeepers count their traffic by this name, so it must always be the same. */
export const APPLICATION_NAME = 'safekeeper-operator';

/** How a PostgreSQL client asks for TLS. */
export const SSL_REQUEST = { request: withLength(u32(80_877_103)), consent: 'S' };

const PROTOCOL_VERSION = 196_608;
const AUTHENTICATION_OK = 0;
const CLEARTEXT_PASSWORD = 3;
/** Maximum size of a message, except for copy data, which carries the WAL. */
const MESSAGE_BYTES_MAX = 64 * 1024;
/** The header of a WAL message: the message's start LSN, the end of the server's WAL and a time, 8 bytes each. */
const WAL_HEADER_BYTES = 24;
/** Everything of a message before its WAL: `d`, the length, `w` and the header. */
const WAL_PREFIX_BYTES = 6 + WAL_HEADER_BYTES;
const [COPY_DATA, WAL_DATA] = Buffer.from('dw');
/** Safekeepers close a connection from which nothing has arrived for 10 minutes. */
const SIGN_OF_LIFE_MS = 60_000;
/**
 * A keepalive, sent as a standby status update: three LSNs, a time and a "reply requested" flag. All are 0, so the
 * safekeeper learns only that this client is still there, and retains no WAL for it.
 */
const SIGN_OF_LIFE = `d${withLength(`r${'\0'.repeat(33)}`)}`;

/**
 * Reads WAL as safekeepers and pageservers do: with PostgreSQL's replication protocol. Sending it
 * takes a safekeeper a fifth of the CPU time of a snapshot.
 */
export class WalStream {
  private readonly connection: WalConnection;
  private readonly messages: Messages;
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private position: Lsn;
  /** Bytes of the current message that were not read yet. */
  private left = 0;
  private wroteAtMs: number;

  private constructor(connection: WalConnection, messages: Messages, { from, clock }: WalStreamRequest) {
    this.connection = connection;
    this.messages = messages;
    this.clock = clock;
    this.position = from;
    this.wroteAtMs = clock.monotonicMs();
  }

  /** Resolves when the first WAL is there. Throws a Failure `WalNotStreamed` when the safekeeper refuses. */
  static async open(connection: WalConnection, request: WalStreamRequest): Promise<WalStream> {
    const { timeline, from, term, token } = request;
    const options = term === undefined ? '' : ` (term='${term}')`;
    const messages = await startCopy(
      connection,
      timeline,
      token,
      `START_REPLICATION PHYSICAL ${formatLsn(from)}${options}`,
    );
    const stream = new WalStream(connection, messages, request);
    await stream.nextMessage();
    return stream;
  }

  /**
   * Returns the next bytes of WAL, which are valid until the next call. Throws a Failure `WalNotStreamed` if there is
   * no more WAL.
   *
   * The WAL of all messages that have arrived is joined into one piece. Moving the bytes is cheaper than having the
   * caller process each message separately.
   */
  async read(): Promise<Uint8Array> {
    this.showLife();
    if (this.left === 0) await this.nextMessage();
    const arrived = await this.messages.peek();
    let [at, filled] = [0, 0];
    for (;;) {
      const count = Math.min(this.left, arrived.length - at);
      if (at > filled) arrived.copyWithin(filled, at, at + count);
      at += count;
      filled += count;
      this.left -= count;
      this.position = lsn(this.position + BigInt(count));
      if (this.left === 0) this.left = walBytesOf(arrived.subarray(at), this.position);
      if (this.left === 0 || at === arrived.length) break;
      at += WAL_PREFIX_BYTES;
    }
    this.messages.skip(at);
    return arrived.subarray(0, filled);
  }

  private async nextMessage(): Promise<void> {
    const { kind, sizeBytes } = await this.messages.next();
    const type = kind === 'd' ? (await this.messages.take(1)).toString('latin1') : kind;
    // A safekeeper that has no more WAL to send sends a keepalive message instead.
    if (type !== 'w') throw notStreamed(`there is no WAL at ${formatLsn(this.position)}`);
    const header = await this.messages.take(WAL_HEADER_BYTES);
    this.left = sizeBytes - 1 - WAL_HEADER_BYTES;
    const start = header.readBigUInt64BE(0);
    if (start !== this.position || this.left <= 0) throw notStreamed(`WAL is missing at ${formatLsn(this.position)}`);
  }

  private showLife(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.wroteAtMs < SIGN_OF_LIFE_MS) return;
    this.connection.write(SIGN_OF_LIFE);
    this.wroteAtMs = nowMs;
  }
}

/**
 * If `bytes` begin with the whole prefix of a WAL message for `position`, returns the number of WAL bytes in that
 * message. Returns 0 for anything else, which is left for `nextMessage` to read.
 */
function walBytesOf(bytes: Uint8Array, position: Lsn): number {
  if (bytes.length < WAL_PREFIX_BYTES || bytes[0] !== COPY_DATA || bytes[5] !== WAL_DATA) return 0;
  const prefix = new DataView(bytes.buffer, bytes.byteOffset, WAL_PREFIX_BYTES);
  // The length does not count the first byte.
  return prefix.getBigUint64(6) === position ? Math.max(0, prefix.getUint32(1) + 1 - WAL_PREFIX_BYTES) : 0;
}

/** Logs in, and sends a command after which both sides exchange copy data. */
export async function startCopy(
  connection: WalConnection,
  timeline: TenantTimelineId,
  token: string | undefined,
  command: string,
): Promise<Messages> {
  const messages = new Messages(connection);
  const ids = `-c tenant_id=${timeline.tenantId} timeline_id=${timeline.timelineId}`;
  const names = ['user', 'postgres', 'application_name', APPLICATION_NAME, 'options', ids, ''];
  connection.write(withLength(u32(PROTOCOL_VERSION) + names.map((name) => `${name}\0`).join('')));
  for (;;) {
    const { kind, sizeBytes } = await messages.next();
    const body = await messages.take(sizeBytes);
    if (kind === 'W') return messages;
    if (kind === 'R') answerAuthentication(connection, body.readUInt32BE(0), token);
    if (kind === 'Z') connection.write(`Q${withLength(`${command}\0`)}`);
  }
}

function answerAuthentication(connection: WalConnection, method: number, token: string | undefined): void {
  if (method === AUTHENTICATION_OK) return;
  if (method !== CLEARTEXT_PASSWORD || token === undefined) throw notStreamed('it needs other credentials');
  connection.write(`p${withLength(`${token}\0`)}`);
}

/** The messages of a PostgreSQL server. Long ones are read piece by piece. */
export class Messages {
  private readonly connection: WalConnection;
  private chunk: Uint8Array = new Uint8Array(0);

  constructor(connection: WalConnection) {
    this.connection = connection;
  }

  /**
   * Reads the header of the next message. The caller must then read the whole body. Throws if the message is an error
   * from the server.
   */
  async next(): Promise<{ readonly kind: string; readonly sizeBytes: number }> {
    const header = await this.take(5);
    const kind = header.toString('latin1', 0, 1);
    const sizeBytes = header.readUInt32BE(1) - 4;
    if (sizeBytes < 0 || (kind !== 'd' && sizeBytes > MESSAGE_BYTES_MAX))
      throw notStreamed('it does not speak the PostgreSQL protocol');
    if (kind !== 'E') return { kind, sizeBytes };
    const fields = (await this.take(sizeBytes)).toString('utf8').split('\0');
    throw notStreamed(fields.find((field) => field.startsWith('M'))?.slice(1) ?? 'an error without a message');
  }

  /** A copy of the next bytes. */
  async take(count: number): Promise<Buffer> {
    const taken = Buffer.allocUnsafe(count);
    for (let at = 0; at < count;) {
      const piece = (await this.peek()).subarray(0, count - at);
      taken.set(piece, at);
      this.skip(piece.length);
      at += piece.length;
    }
    return taken;
  }

  /** The bytes that have arrived and were not skipped yet: at least one. */
  async peek(): Promise<Uint8Array> {
    while (this.chunk.length === 0) {
      const chunk = await this.connection.read();
      if (chunk === undefined) throw notStreamed('the connection was closed');
      this.chunk = chunk;
    }
    return this.chunk;
  }

  skip(count: number): void {
    this.chunk = this.chunk.subarray(count);
  }
}

export function withLength(text: string): string {
  return u32(text.length + 4) + text;
}

export function u32(value: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes.toString('latin1');
}

function notStreamed(problem: string): Failure {
  return new Failure('WalNotStreamed', `the safekeeper does not stream its WAL: ${problem}`);
}
