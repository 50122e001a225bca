import * as z from 'zod'
import { objectNameSchema } from '../../framework/server/field-schemas.ts'
import {
  mapObjects,
  type Problem,
  parseRecords,
  type Section,
  toRecordCall,
} from '../../framework/server/section.ts'
import { MAX_PROFILES, type Profile, profileSchema, type StoredProfile } from '../profile.ts'

export const profilesSection: Section<Profile> = {
  key: 'profiles',
  noun: 'profile',
  summary: "Where a make's MIBs have its sensors, CPU, memory, BGP sessions and neighbors.",
  hash: 'profiles',
  schema: z.record(objectNameSchema, profileSchema),
  maxObjects: MAX_PROFILES,
  read: (profiles) => mapObjects(parseRecords<StoredProfile>(profiles), ({ profile }) => profile),
  listProblems: ({ isAdministrator, listChanged, after }) =>
    listChanged(profilesSection)
      .filter((name) => !isAdministrator && after(profilesSection).has(name))
      .map(
        (name): Problem => [
          name,
          "a profile can read a device's secrets, so an API token cannot change it. Use: netq apply",
        ],
      ),
  write: ({ listChanged, after, now, by }) =>
    listChanged(profilesSection).map((name) => {
      const profile = after(profilesSection).get(name)
      return toRecordCall('profiles', name, profile && { name, created: now, by, profile })
    }),
}
