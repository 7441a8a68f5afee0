#!/usr/bin/env node
import module from 'node:module';
import { compileCacheDirectory } from './compile-cache.ts';

/** Since Node 22.8. */
const { enableCompileCache } = module as { enableCompileCache?: (directory: string) => unknown };
if (enableCompileCache) {
  const directory = compileCacheDirectory(process.env);
  if (directory) enableCompileCache(directory);
}
await import('./run.ts');
