export {
  ApiError,
  apiFetch,
  awaitSession,
  logIn,
  logOut,
  onSessionEnd,
  openSocket,
  startSession,
} from './session.ts';
export { type StateListener, StateStream } from './state-stream.ts';
