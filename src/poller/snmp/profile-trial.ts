/** The parts of `netq test profile` that need no server. */

import * as z from 'zod'
import { ConfigError } from '../../base/config/config-error.ts'
import { parseYamlFile, toConfigIssues } from '../../base/config/yaml-validation.ts'
import { testProfiles } from '../../collect/snmp/profile-report.ts'
import { parseSavedWalk, SavedWalkReader } from '../../collect/snmp/saved-walk.ts'
import { SYSTEM_SCALARS } from '../../collect/snmp/system.ts'
import { type Profiles, profilesSchema } from '../../settings/devices/profile.ts'

/** The file may have other sections of `netq apply` too. */
const fileSchema = z.object({ profiles: profilesSchema })

/** @throws ConfigError with each mistake and its line */
export async function parseProfileFile(path: string, text: string): Promise<Profiles> {
  const file = await parseYamlFile(path, text, fileSchema)
  const { data, error } = fileSchema.safeParse(file.value)
  if (data) return data.profiles
  throw new ConfigError(error.issues.flatMap((issue) => toConfigIssues(issue, file)))
}

export async function testProfilesOnWalk(path: string, text: string, profiles: Profiles): Promise<string> {
  const objects = parseSavedWalk(text)
  if (!objects.has(SYSTEM_SCALARS.objectId))
    throw new Error(
      `${path} has no numeric sysObjectID. Save the walk with \`snmpbulkwalk -On <options> <device> .1\``,
    )
  return (await testProfiles(new SavedWalkReader(objects), profiles)).text
}
