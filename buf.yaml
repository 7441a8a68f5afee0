version: v2
modules:
  - path: proto
lint:
  use: [STANDARD]
  except:
    [
      PACKAGE_VERSION_SUFFIX,
      PACKAGE_DIRECTORY_MATCH,
      SERVICE_SUFFIX,
      RPC_REQUEST_STANDARD_NAME,
      RPC_RESPONSE_STANDARD_NAME,
      RPC_REQUEST_RESPONSE_UNIQUE,
      ENUM_ZERO_VALUE_SUFFIX,
    ]
  # Names and numbers there are containerd's.
  ignore: [proto/containerd]
# test/compat/wire.test.ts checks these against the last release.
breaking:
  use:
    - WIRE
    - RPC_NO_DELETE
    - PACKAGE_SERVICE_NO_DELETE
    # A renamed field looks like a reused number. To rename one, add [json_name = "oldName"].
    - FIELD_SAME_JSON_NAME
  ignore: [proto/containerd]
