import { buildJsonSchema } from '../../src/admin/settings/document.ts'
import { renderCliPage } from './cli.ts'
import { renderConfigurationPage } from './configuration.ts'
import { renderErrorCodesPage } from './error-codes.ts'
import { renderMetricsPage } from './metrics.ts'
import { renderRestApiPage } from './rest-api.ts'
import { renderTablesPage } from './tables.ts'

/** The renderer of each generated page, by its path in the repository. */
export const GENERATED_PAGES: Readonly<Record<string, () => string | Promise<string>>> = {
  'docs/reference/cli.md': renderCliPage,
  'docs/reference/configuration.md': renderConfigurationPage,
  'packaging/configuration.schema.json': () => `${JSON.stringify(buildJsonSchema(), null, 2)}\n`,
  'docs/reference/error-codes.md': renderErrorCodesPage,
  'docs/reference/metrics.md': renderMetricsPage,
  'docs/reference/rest-api.md': renderRestApiPage,
  'docs/reference/tables.md': renderTablesPage,
}
