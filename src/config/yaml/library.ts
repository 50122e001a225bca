import type * as YamlPackage from 'yaml'

/** The yaml package, once `loadYaml` has resolved. The CLI bundle may not import a package statically. */
export let yaml: typeof YamlPackage

export async function loadYaml(): Promise<void> {
  yaml ??= await import('yaml')
}
