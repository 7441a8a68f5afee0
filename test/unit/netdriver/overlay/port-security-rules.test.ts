import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderChanges } from '../../../../netdriver/kernel/nftables/ruleset.ts';
import { portSecurityRules } from '../../../../netdriver/overlay/port-security-rules.ts';
import { overlayNetwork } from '../support/builders.ts';
import { checkNames } from '../support/nft-keywords.ts';

test('the oldest supported nft can parse the names in the anti-spoofing rules', () => {
  const ruleset = portSecurityRules({ ...overlayNetwork('ingress'), ingress: true }, [], new Map());
  const script = renderChanges([], [ruleset], {});
  assert.match(script, /^add chain bridge swarm isolation /m);
  checkNames(script);
});
