// Preloaded into swarmctl or swarmd: prints its command tree as JSON instead of running it.
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { Command } = createRequire(process.argv[1])('commander');

const describe = (command) => ({
  names: [command.name(), ...command.aliases()],
  options: [...command.options, ...command.createHelp().visibleOptions(command)].map((option) => ({
    long: option.long,
    short: option.short,
    hasValue: option.required,
    sample: option.example || option.defaultValue,
  })),
  commands: command.commands.map(describe),
});

function print() {
  writeFileSync(process.env.SWARM_COMMANDS_FILE, JSON.stringify(describe(this)));
  process.exit(0);
}

Command.prototype.parse = print;
Command.prototype.parseAsync = print;
