# Applies to every file that ts-proto generates.
s#protobufjs/minimal\.ts#protobufjs/minimal.js#
# Comparing a Long with a number allocates another Long, twice for each decoded integer.
s/long\.gt(\(.*_SAFE_INTEGER\))/long.toNumber() > \1/
s/long\.lt(\(.*_SAFE_INTEGER\))/long.toNumber() < \1/
