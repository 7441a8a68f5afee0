import { suite } from 'node:test';

/**
 * Declares a test file as a suite, and resolves once it is imported. Await it before the next: two
 * concurrent imports that share a module with top-level await can hang, or swap their tests.
 */
export function loadSuite(name: string, timeout: number, url: string): Promise<void> {
  return new Promise((resolve) => {
    void suite(name, { timeout }, () => import(url).finally(resolve));
  });
}
