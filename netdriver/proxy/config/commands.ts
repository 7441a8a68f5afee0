import { crtListLine } from './certificates.ts';
import { serverArguments } from './servers.ts';
import { FILES } from './syntax.ts';
import type { Backend, CertificateFile, HaproxyVersion, RuntimeCommand, Server } from './types.ts';
import { supports } from './version.ts';

function command(text: string, success = /^$/): RuntimeCommand {
  return { text, success };
}

function experimental(version: HaproxyVersion): string {
  return supports(version, 'stableDynamicServers') ? '' : 'experimental-mode on; ';
}

/** Also enables a server that was disabled and not yet deleted. */
export function addServer(
  backend: Backend,
  server: Server,
  version: HaproxyVersion,
): RuntimeCommand[] {
  const id = `${backend.name}/${server.name}`;
  const isChecked = supports(version, 'stableDynamicServers') && backend.role !== 'fallback';
  const add = `${experimental(version)}add server ${id} ${serverArguments(server, isChecked)}`;
  const isSticky = Boolean(backend.source.route?.stickyCookie);
  return [
    command(add, /New server registered|Already exists a server/),
    ...(isSticky ? [command(`enable dynamic-cookie backend ${backend.name}`)] : []),
    command(`enable server ${id}`),
    ...(isChecked ? [command(`enable health ${id}`)] : []),
  ];
}

/** The server gets no new requests, sticky ones included, and finishes those it has. */
export function disableServer(backendName: string, serverName: string): RuntimeCommand {
  return command(`disable server ${backendName}/${serverName}`, /^$|No such server/);
}

/** Fails while the disabled server has connections. HAProxy 2.4 keeps those of its configuration file. */
export function deleteServer(
  backendName: string,
  serverName: string,
  version: HaproxyVersion,
): RuntimeCommand {
  return command(
    `${experimental(version)}del server ${backendName}/${serverName}`,
    /Server deleted|No such server|Only servers added at runtime/,
  );
}

export function setSplit(backendName: string, entry: string, directory: string): RuntimeCommand {
  return command(`set map ${directory}/${FILES.splits} ${backendName} ${entry}`);
}

/** A certificate that exceeds HAProxy's buffer fails here, and requires a reload. */
export function replaceCertificate(
  { file, pem }: CertificateFile,
  directory: string,
): RuntimeCommand[] {
  return [
    command(`set ssl cert ${directory}/${file} <<\n${pem}`, /Transaction (created|updated)/),
    command(`commit ssl cert ${directory}/${file}`, /Success!/),
  ];
}

export function addCertificate(certificate: CertificateFile, directory: string): RuntimeCommand[] {
  const list = `${directory}/${FILES.certificates}`;
  return [
    command(`new ssl cert ${directory}/${certificate.file}`, /New empty certificate store/),
    ...replaceCertificate(certificate, directory),
    command(`add ssl crt-list ${list} <<\n${crtListLine(certificate, directory)}\n`, /Success!/),
  ];
}
