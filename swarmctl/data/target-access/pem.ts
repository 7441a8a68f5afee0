export interface PemBlock {
  readonly label: string;
  readonly body: string;
  /** Without indentation or blank lines, and with the final newline that ssh requires. */
  readonly text: string;
}

export function pemBlocks(text: string): PemBlock[] {
  const blocks = text.matchAll(/-----BEGIN ([A-Z ]+)-----(.*?)-----END \1-----/gs);
  return Array.from(blocks, ([, label = '', content = '']) => {
    const body = content.trim().split(/\s+/).join('\n');
    return { label, body, text: `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----\n` };
  });
}
