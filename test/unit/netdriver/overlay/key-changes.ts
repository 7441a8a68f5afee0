/** How often the keys of encrypted networks change under load. */
const KEY_CHANGES = process.env['SWARM_KEY_CHANGES'] ?? '100';
/** The guest is emulated: it takes some two minutes beside other work, on two processors. */
const TIMEOUT_MS = 580_000;
/** Of each change beyond the usual hundred. */
const CHANGE_MS = 2_000;

/** For guests that change keys. */
export const keyChanges = {
  environment: { KEY_CHANGES },
  timeoutMs: TIMEOUT_MS + CHANGE_MS * Math.max(0, Number(KEY_CHANGES) - 100),
};
