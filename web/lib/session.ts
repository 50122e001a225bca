import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { ConsoleSession } from '../../src/model/protocol/console.ts'

const NO_SESSION: ConsoleSession = { user: '', administers: false, server: '', version: '' }

/** Who is logged in: pages show what that person may do. The server decides it. */
export const SessionContext = createContext(NO_SESSION)

export const useSession = () => useContext(SessionContext)
