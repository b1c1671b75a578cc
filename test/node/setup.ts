import { clone } from './commands.ts';

export default clone;
