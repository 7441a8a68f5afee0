export {
  addComposeOptions,
  type ComposeOptions,
  composeExternalVolumes,
  composeProjectName,
  loadComposeProject,
} from './cli.ts';
export { ComposeError } from './compose-error.ts';
export type * from './project.ts';
