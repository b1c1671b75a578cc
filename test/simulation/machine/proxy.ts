import type { Reply, Request, Response, Server } from './network.ts';
import type { Time } from './time.ts';

/** What happens to a request that is not simply passed on. */
export type Reaction =
  | { readonly kind: 'Answer'; readonly status: number; readonly body: unknown; readonly headers?: Response['headers'] }
  /** Passed on after a delay. */
  | { readonly kind: 'Delay'; readonly delayMs: number }
  /** Passed on when the promise resolves. */
  | { readonly kind: 'Hold'; readonly until: Promise<void> }
  /** Passed on, and the response gets another body. */
  | { readonly kind: 'Rewrite'; readonly rewrite: (body: string) => string }
  /** Not passed on: the connection breaks, or stays silent. */
  | { readonly kind: 'Break' | 'Stall' };

/** Stands in front of a server, records its requests, and lets a script interfere with them. */
export class Proxy {
  readonly requests: Request[] = [];
  react: (request: Request) => Reaction | undefined = () => undefined;
  private readonly time: Time;

  constructor(time: Time) {
    this.time = time;
  }

  /** The requests whose `METHOD path` matches. */
  asked(pattern: RegExp): Request[] {
    return this.requests.filter(({ method, path }) => pattern.test(`${method} ${path}`));
  }

  async serve(request: Request, server: Server): Promise<Reply> {
    this.requests.push(request);
    const reaction = this.react(request);
    if (reaction?.kind === 'Break') return 'Reset';
    if (reaction?.kind === 'Stall') return 'Dropped';
    if (reaction?.kind === 'Answer') {
      const { status, body, headers = {} } = reaction;
      return { status, headers, text: typeof body === 'string' ? body : JSON.stringify(body) };
    }
    if (reaction?.kind === 'Delay') await this.time.sleep(reaction.delayMs);
    if (reaction?.kind === 'Hold') await reaction.until;
    const reply = await server(request);
    if (reaction?.kind !== 'Rewrite' || typeof reply === 'string') return reply;
    return { ...reply, text: reaction.rewrite(reply.text) };
  }
}

/** For `react`: the same reaction for requests whose `METHOD path` matches, at most `times`. */
export function onRequest(pattern: RegExp, reaction: Reaction, times = Infinity): Proxy['react'] {
  let left = times;
  return ({ method, path }) => (pattern.test(`${method} ${path}`) && left-- > 0 ? reaction : undefined);
}
