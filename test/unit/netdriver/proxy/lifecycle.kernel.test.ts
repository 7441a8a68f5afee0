import { describe } from 'node:test';
import { programPath } from '../../../support/tools.ts';
import { noRoot } from '../support/hosts.ts';
import { lifecycleCases } from './lifecycle-cases.ts';

describe('the entry proxy', { skip: noRoot }, () => lifecycleCases(programPath('haproxy')));
