import * as z from 'zod'
import { testProfiles } from '../../collect/snmp/profiles/report.ts'
import { parseSavedWalk, SavedWalkReader } from '../../collect/snmp/saved-walk.ts'
import { SYSTEM_SCALARS } from '../../collect/snmp/system.ts'
import { ConfigError, parseYamlFile, toConfigIssues } from '../../config/yaml-validation.ts'
import { type Profiles, profilesSchema } from '../../contracts/devices/profile.ts'
import { EXIT_STATUS, UserError } from '../../contracts/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from '../core/command.ts'
import { readUserFile } from './cluster-settings.ts'

/** The file may have other sections of `netq apply` too. */
const fileSchema = z.object({ profiles: profilesSchema })

/** @throws UserError with each mistake and its line */
export async function readProfileFile(path: unknown): Promise<Profiles> {
  if (path === undefined) return {}
  try {
    const file = await parseYamlFile(String(path), readUserFile(String(path)), fileSchema)
    const { data, error } = fileSchema.safeParse(file.value)
    if (data) return data.profiles
    throw new ConfigError(error.issues.flatMap((issue) => toConfigIssues(issue, file)))
  } catch (error) {
    throw error instanceof ConfigError ? new UserError(`${error.message}\nNothing was tested.`) : error
  }
}

/** Runs `netq test profile ... walk`, which needs no server. */
export async function testProfileOnWalk(args: QueryArguments, { io }: CommandContext): Promise<number> {
  const [profiles, path] = [await readProfileFile(args.file), String(args['walk-file'])]
  const objects = parseSavedWalk(readUserFile(path))
  if (!objects.has(SYSTEM_SCALARS.objectId))
    throw new UserError(
      `${path} has no numeric sysObjectID. Save the walk with: snmpbulkwalk -On <options> <device> .1`,
    )
  await io.out((await testProfiles(new SavedWalkReader(objects), profiles)).text)
  return EXIT_STATUS.success
}
