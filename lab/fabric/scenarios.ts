import { evpn } from './evpn.ts'
import { ospf } from './ospf.ts'
import type { Scenario } from './scenario.ts'

/** The first scenario is the default. */
export const scenarios: readonly [Scenario, ...Scenario[]] = [evpn, ospf]
