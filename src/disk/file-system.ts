/** Status of a path. Symbolic links are not followed. */
export interface FileStatus {
  readonly kind: EntryKind;
  readonly sizeBytes: number;
  readonly createdMs: number;
  readonly modifiedMs: number;
}

export type EntryKind = 'File' | 'Directory' | 'Other';

export interface DirectoryEntry {
  readonly name: string;
  readonly kind: EntryKind;
}

/**
 * `Read` opens an existing file.
 * `Create` opens a new file and fails with `EEXIST` when the path exists.
 * `Replace` opens a new file or empties the existing one.
 * `Update` opens a new file or the existing one with its content.
 */
export type OpenMode = 'Read' | 'Create' | 'Replace' | 'Update';

/** A part of a file: data, or a hole, which takes no space on the disk and reads as zeros. */
export interface Extent {
  readonly kind: 'Data' | 'Hole';
  /** The first position after it, or Infinity when it reaches to the end of the file. */
  readonly end: number;
}

/** An open file; disposing it closes it. Positions are byte offsets. */
export interface OpenFile extends AsyncDisposable {
  /** Fills `buffer` from `position` on. Returns fewer bytes only at the end of the file. */
  readAt(buffer: Uint8Array, position: number): Promise<number>;
  /**
   * The extent that contains `position`, which must be within the file. If the system cannot report holes, the whole
   * file counts as data.
   */
  extentAt(position: number): Promise<Extent>;
  /** Writes all buffers completely, one after another from `position` on. */
  writev(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /** Makes content and size durable. */
  datasync(): Promise<void>;
  /** Makes content, size and the rest of the metadata durable. */
  sync(): Promise<void>;
  truncate(sizeBytes: number): Promise<void>;
  status(): Promise<FileStatus>;
}

/**
 * All operations of this program on a disk, so that tests can fail or trace any of them. Errors are the system's own,
 * with their `code` (`ENOSPC`, `EEXIST`, …). A file is durable when the file *and* its directory are synced.
 */
export interface FileSystem {
  open(path: string, mode: OpenMode): Promise<OpenFile>;
  /** Undefined when the path does not exist. */
  status(path: string): Promise<FileStatus | undefined>;
  list(path: string): Promise<DirectoryEntry[]>;
  /** Throws `EEXIST` when the path exists; the parent must exist. */
  makeDirectory(path: string): Promise<void>;
  /** Like rename(2): silently replaces a file, or an empty directory by a directory. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a whole directory. A path that does not exist is no error. */
  remove(path: string): Promise<void>;
  /** Makes the entries of a directory durable. */
  syncDirectory(path: string): Promise<void>;
}
