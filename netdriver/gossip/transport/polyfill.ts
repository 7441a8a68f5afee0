import { deferred } from '../../../common/async/deferred.ts';

// gossipsub uses `Promise.withResolvers`, which Node 20 lacks. Must be imported before it.
(Promise as { withResolvers?: unknown }).withResolvers ??= deferred;
