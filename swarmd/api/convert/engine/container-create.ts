import { invalid } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import type {
  ContainerCreateBody,
  EndpointSettings,
  HostConfig,
} from '../../../../worker/index.ts';
import { readFields } from '../json-fields.ts';
import { containerFields, endpointFields, hostFields } from './container-fields.ts';

/** The body of POST /containers/create as our engine takes it. */
export function containerCreateFromApi(json: JsonReader): ContainerCreateBody {
  const image = json.string('Image');
  if (image === '') throw invalid('invalid container: Image must name an image, found ""');
  const endpoints = json.object('NetworkingConfig')?.map('EndpointsConfig');
  const names = endpoints?.names ?? [];
  const HostConfig = hostConfigFromApi(json.object('HostConfig'));
  const EndpointsConfig = Object.fromEntries(
    names.map((name) => [name, endpointSettingsFromApi(endpoints?.object(name))]),
  );
  const config = {
    Cmd: null,
    Entrypoint: null,
    ...readFields(json, containerFields),
    Image: image,
  };
  // As in Docker, it overrides every other network setting.
  if (config.NetworkDisabled) {
    return { ...config, HostConfig: { ...HostConfig, NetworkMode: 'none' } };
  }
  return {
    ...config,
    HostConfig,
    NetworkingConfig: {
      EndpointsConfig: withMacAddress(
        EndpointsConfig,
        HostConfig.NetworkMode || 'default',
        json.string('MacAddress'),
      ),
    },
  };
}

/** Clients of API versions before 1.44 give one for the container: it is that of its first network. */
function withMacAddress(
  endpoints: Record<string, EndpointSettings>,
  mode: string,
  MacAddress: string,
): Record<string, EndpointSettings> {
  if (MacAddress === '') return endpoints;
  if (mode === 'host' || mode === 'none') {
    throw invalid(`conflicting options: MAC address and the network mode ${mode}`);
  }
  const first = firstNetwork(Object.keys(endpoints), mode);
  const settings = endpoints[first];
  if (settings?.MacAddress && settings.MacAddress !== MacAddress) {
    throw invalid(
      `the container's MAC address ${MacAddress} differs from ${settings.MacAddress} on network ${first}`,
    );
  }
  return { ...endpoints, [first]: { ...settings, MacAddress } };
}

/** Never a network beyond those `listed`: the container would join it. */
function firstNetwork(listed: readonly string[], mode: string): string {
  const defaults = ['default', 'bridge'];
  const names = defaults.includes(mode) ? defaults : [mode];
  const found = listed.find((name) => names.includes(name));
  if (found || listed.length <= 1) return found ?? listed[0] ?? mode;
  throw invalid(
    `cannot tell which network the container's MAC address is for: EndpointsConfig does not list the network mode ${mode}; set MacAddress on the endpoint`,
  );
}

export function hostConfigFromApi(json = new JsonReader({})): HostConfig {
  return readFields(json, hostFields);
}

export function endpointSettingsFromApi(json = new JsonReader({})): EndpointSettings {
  return readFields(json, endpointFields);
}
