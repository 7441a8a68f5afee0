export type L4Protocol = 'tcp' | 'udp' | 'sctp';
