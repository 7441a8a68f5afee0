export {
  addComposeOptions,
  type ComposeOptions,
  composeProjectName,
  loadComposeProject,
} from './cli.ts';
export { ComposeError } from './compose-error.ts';
export type * from './project.ts';
