const STATES_PER_PAGE = 1 << 15;
const NONE = -1;

/** All states found so far, in the order of their discovery. They are stored whole, because hashes may collide. */
export class Visited {
  private readonly pages: Uint32Array[] = [];
  private readonly parents: Int32Array[] = [];
  private readonly wordCount: number;
  private readonly words: Uint32Array;
  private readonly bytes: Uint8Array;
  /** Pairs of a state's number and its hash, which saves a look at most other states. */
  private slots = new Int32Array(1 << 17).fill(NONE);
  size = 0;

  /** `sizeBytes` is the size of a state, a multiple of 4. */
  constructor(sizeBytes: number) {
    this.wordCount = sizeBytes / 4;
    this.words = new Uint32Array(this.wordCount);
    this.bytes = new Uint8Array(this.words.buffer);
  }

  /** Returns false when the state is already known. */
  add(bytes: Uint8Array, parent: number): boolean {
    this.bytes.set(bytes);
    const { slots } = this;
    const hash = this.hash();
    let slot = (hash << 1) & (slots.length - 1);
    for (; slots[slot] !== NONE; slot = (slot + 2) & (slots.length - 1))
      if (slots[slot + 1] === hash && this.isAt(slots[slot] as number)) return false;
    const [page, offset] = [Math.floor(this.size / STATES_PER_PAGE), this.size % STATES_PER_PAGE];
    (this.pages[page] ??= new Uint32Array(STATES_PER_PAGE * this.wordCount)).set(this.words, offset * this.wordCount);
    (this.parents[page] ??= new Int32Array(STATES_PER_PAGE))[offset] = parent;
    slots[slot] = this.size++;
    slots[slot + 1] = hash;
    if (this.size * 4 > slots.length) this.grow();
    return true;
  }

  copyTo(state: number, bytes: Uint8Array): void {
    const page = this.pages[Math.floor(state / STATES_PER_PAGE)] as Uint32Array;
    const at = (state % STATES_PER_PAGE) * this.wordCount;
    for (let word = 0; word < this.wordCount; word++) this.words[word] = page[at + word] as number;
    bytes.set(this.bytes);
  }

  parentOf(state: number): number {
    return this.parents[Math.floor(state / STATES_PER_PAGE)]?.[state % STATES_PER_PAGE] ?? NONE;
  }

  private isAt(state: number): boolean {
    const page = this.pages[Math.floor(state / STATES_PER_PAGE)] as Uint32Array;
    const at = (state % STATES_PER_PAGE) * this.wordCount;
    for (let word = 0; word < this.wordCount; word++) if (page[at + word] !== this.words[word]) return false;
    return true;
  }

  private hash(): number {
    const { words } = this;
    let hash = 0x9e3779b9 | 0;
    for (let word = 0; word < this.wordCount; word++) {
      hash = Math.imul(hash ^ (words[word] as number), 0x85ebca6b);
      hash ^= hash >>> 15;
    }
    hash = Math.imul(hash, 0xc2b2ae35);
    return (hash ^ (hash >>> 16)) & 0x3fffffff;
  }

  private grow(): void {
    const old = this.slots;
    const slots = new Int32Array(old.length * 2).fill(NONE);
    for (let at = 0; at < old.length; at += 2) {
      if (old[at] === NONE) continue;
      const hash = old[at + 1] as number;
      let slot = (hash << 1) & (slots.length - 1);
      while (slots[slot] !== NONE) slot = (slot + 2) & (slots.length - 1);
      slots[slot] = old[at] as number;
      slots[slot + 1] = hash;
    }
    this.slots = slots;
  }
}
