import { EXIT_STATUS, UserError } from '../../../protocol/messages/exit-status.ts'
import type { Profiles } from '../../../settings/devices/profile.ts'
import type { QueryArguments } from '../../../tables/core/table.ts'
import type { CommandContext } from '../../core/command.ts'
import { readUserFile } from '../../core/user-files.ts'
import { loadParsers } from './parser-bundle.ts'

function refuse(error: Error): never {
  throw new UserError(`${error.message}\nNothing was tested.`)
}

export async function readProfileFile(path: unknown): Promise<Profiles> {
  return path === undefined
    ? {}
    : loadParsers()
        .parseProfileFile(String(path), readUserFile(String(path)))
        .catch(refuse)
}

/** Runs `netq test profile ... walk`, which needs no server. */
export async function testProfileOnWalk(args: QueryArguments, { io }: CommandContext): Promise<number> {
  const profiles = await readProfileFile(args.file)
  const path = String(args['walk-file'])
  await io.out(await loadParsers().testProfilesOnWalk(path, readUserFile(path), profiles).catch(refuse))
  return EXIT_STATUS.success
}
