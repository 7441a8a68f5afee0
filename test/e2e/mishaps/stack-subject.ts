import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import type { ApiRemedy } from '../../../common/api/health/remedies.ts';
import { onEnd } from '../../support/cleanup.ts';
import { shellCommands } from '../../unit/docs/shell-commands.ts';
import { type CommandResult, image } from '../lab.ts';
import { ComposeFile } from './compose-file.ts';
import { type Init, Subject } from './subject.ts';

/** The same service in a stack: every change edits the Compose file and deploys it. */
export class StackSubject extends Subject {
  readonly #stack: string;
  #file = new ComposeFile({});
  #previousFile = this.#file;

  constructor(init: Init) {
    const stack = `s${init.port}`;
    super(init, `${stack}_web`);
    this.#stack = stack;
    onEnd(init.t, () => this.swarmctl(`stack rm ${stack}`));
  }

  override createWith(flags: string, command: readonly string[]): Promise<CommandResult> {
    this.#file = new ComposeFile({ services: { web: { image: image('busybox'), command } } });
    this.#previousFile = this.#file;
    return this.#deployChange(flags);
  }

  override update(flags: string): Promise<CommandResult> {
    this.#previousFile = this.#file.copy();
    return this.#deployChange(flags);
  }

  override follow(remedy: ApiRemedy, advice: string): Promise<CommandResult> {
    assert.doesNotMatch(advice, /service (update|scale)/, 'the next deploy would undo it');
    if (!remedy.deploy) {
      if (advice.includes('revert the Compose file')) this.#file = this.#previousFile;
      return super.follow(remedy, advice);
    }
    const { stack, edits, flags } = remedy.deploy;
    assert.equal(stack, this.#stack);
    for (const printed of [edits[0]?.path.join('.') ?? 'deploy again', ...flags])
      assert.ok(advice.replaceAll('"', '').includes(printed), `${printed} is not in: ${advice}`);
    for (const edit of edits) this.#file.applyEdit(edit);
    return this.deploy(flags);
  }

  async deploy(flags: readonly string[] = []): Promise<CommandResult> {
    const path = `/srv/${this.name}.json`;
    await writeFile(this.lab.file(this.lab.manager, path), this.#file.text);
    return this.swarmctl(`stack deploy -c ${path} ${flags.join(' ')} ${this.#stack}`);
  }

  #deployChange(flags: string): Promise<CommandResult> {
    return this.deploy(this.#file.applyFlags(shellCommands(flags).flat()));
  }
}
