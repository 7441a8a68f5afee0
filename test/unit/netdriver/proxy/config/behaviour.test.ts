import { describeBehaviour } from './behaviour.ts';

describeBehaviour('haproxy');
