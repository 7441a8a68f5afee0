# ts-proto's decoders throw at integers beyond 2^53, though its encoders write them. Release 0.1.0 stored such
# integers in specs, and a manager that cannot decode its log cannot start. They were JavaScript numbers, so
# they decode exactly. This removes the two range checks from the generated `longToNumber`.
/^  if (long\.[gl]t(globalThis\.Number\.M[AI][XN]_SAFE_INTEGER)) {$/,+2d
