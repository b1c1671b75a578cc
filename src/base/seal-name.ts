/**
 * The name of the file that marks a sealed replica. `restore` writes the file, and the operator names it in the command
 * that it recommends for removing a seal.
 */
export const SEAL_FILE_NAME = 'safekeeper-operator.sealed';
