import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A Compose project in a temporary directory, which every host of a lab can read. */
export class ProjectDirectory {
  readonly path = mkdtempSync('/var/tmp/swarm-project-');
  readonly file = join(this.path, 'compose.yaml');

  copyFrom(directory: string): void {
    cpSync(directory, this.path, { recursive: true });
  }

  read(name: string): string {
    return readFileSync(join(this.path, name), 'utf8');
  }

  write(name: string, text: string): void {
    mkdirSync(dirname(join(this.path, name)), { recursive: true });
    writeFileSync(join(this.path, name), text);
  }

  /** JSON is YAML. */
  compose(project: object): void {
    this.write('compose.yaml', JSON.stringify(project));
  }

  replace(name: string, from: string, to: string): void {
    const text = this.read(name);
    assert.ok(text.includes(from), `${name} lacks ${from}`);
    this.write(name, text.replace(from, to));
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}
