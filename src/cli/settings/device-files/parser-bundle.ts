import { createRequire } from 'node:module'
import { BUNDLE_DIR } from '../../../base/platform/install-location.ts'
import type { Profiles } from '../../../settings/devices/profile.ts'
import type { DeviceList } from './device-list.ts'

interface ParserBundle {
  parseDeviceFile(text: string): Promise<DeviceList>
  parseProfileFile(path: string, text: string): Promise<Profiles>
  testProfilesOnWalk(path: string, text: string, profiles: Profiles): Promise<string>
}

/** These parsers and their libraries are a separate bundle, because every command reads all of this one. */
export const loadParsers = (): ParserBundle => createRequire(`${BUNDLE_DIR}/`)('./netq-parsers.js')
