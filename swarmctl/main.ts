#!/usr/bin/env -S node --
// Without `--`, Node.js reads the command's --env-file and applies its NODE_OPTIONS.
import module from 'node:module';
import { compileCacheDirectory } from './base/cache-directory.ts';

/** Since Node 22.8. */
const { enableCompileCache } = module as { enableCompileCache?: (directory: string) => unknown };
if (enableCompileCache) {
  const directory = compileCacheDirectory(process.env);
  if (directory) enableCompileCache(directory);
}
await import('./run.ts');
