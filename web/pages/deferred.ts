/* The pages that load on first use, to keep them out of the overview's first view. */

export { ChangesPage } from './changes/changes.tsx'
export { CompareTimesPage } from './compare/compare.tsx'
export { EventsPage } from './events/events.tsx'
export { ImpactPage } from './node/impact.tsx'
export { NodePage } from './node/node.tsx'
export { OutagesPage } from './outages/outages.tsx'
export { SearchPage } from './search/search.tsx'
export { NetworkTablesPage } from './tables/tables.tsx'
export { TerminalPage } from './terminal.tsx'
export { TopologyPage } from './topology/topology.tsx'
export { TracePage } from './trace/trace.tsx'
export { ValidationPage } from './validation/validation.tsx'
