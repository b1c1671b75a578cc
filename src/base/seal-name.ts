/** `restore` writes this file, and the operator names it in the command that lifts a seal. */
export const SEAL_FILE_NAME = 'safekeeper-operator.sealed';
