# ts-proto's decoders throw at integers beyond 2^53, though its encoders write them. Specs may have such integers,
# and a manager that cannot decode its log cannot start. This makes their decoders keep all digits.
/^import Long from /a import { decodeInteger } from "../../../common/formats/json/large-integer.ts";
s/lastForcedRotation = longToNumber(/lastForcedRotation = decodeInteger(/
# The hold space remembers the file. The other integers of objects.ts are no user's, and keep their range check.
/^\/\/ source: /h
/^function longToNumber(/,/^}/{
  x
  /objects\.proto/{x;b}
  x
  /^  return /s/long\.toNumber()/decodeInteger(long)/
  /^  if (\|^    throw \|^  }/d
}
