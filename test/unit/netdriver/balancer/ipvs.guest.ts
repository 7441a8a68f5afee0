import { conformance } from './conformance.ts';

conformance('nftables', false);
conformance('ipvs', false);
