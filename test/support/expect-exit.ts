const PATIENCE_MS = 120_000;

/**
 * For after the last test of a process. What one of them left open would keep it until its time is over, and
 * nobody would know why: it fails sooner, and tells what that is.
 */
export function expectExit(): void {
  setTimeout(() => {
    const { libuv } = process.report.getReport() as { libuv: Record<string, unknown>[] };
    const open = libuv.filter((handle) => handle['is_active'] && handle['is_referenced']);
    console.error(`the tests are over, and left this open: ${JSON.stringify(open)}`);
    process.exit(1);
  }, PATIENCE_MS).unref();
}
