import type * as YamlPackage from 'yaml'

/** An error or a warning at an offset in the parsed source. */
export interface YamlProblem {
  readonly offset: number
  readonly message: string
}

/** The yaml package, once `loadYaml` has resolved. The CLI bundle may not import a package statically. */
export let yaml: typeof YamlPackage

export async function loadYaml(): Promise<void> {
  yaml ??= await import('yaml')
}
