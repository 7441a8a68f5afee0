import { noRoot } from '../support/hosts.ts';
import { conformance } from './conformance.ts';

conformance('nftables', noRoot);
