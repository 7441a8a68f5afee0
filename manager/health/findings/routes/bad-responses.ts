/** The start of a task that its response check holds. */
export const AWAITING_RESPONSE = {
  text: 'waiting until it answers its routes as well as the old version',
  advice: 'Read its logs. --update-response-timeout sets how long it may take.',
} as const;

/** The cause of a task that failed its response check with `error`. */
export function badResponsesCause(error: string, service: string) {
  return {
    kind: 'bad-responses',
    text: 'failed the check of its responses',
    details: [error],
    advice: `Look for the cause in "swarmctl service logs ${service}". If the new version is slow to start, raise --update-response-timeout; 0 turns the check off.`,
  } as const;
}
