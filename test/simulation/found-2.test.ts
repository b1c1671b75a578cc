import { testFoundHistories } from './found.ts';

await testFoundHistories(2);
