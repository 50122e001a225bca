import { pollPatiently } from '../../lab/util/until.ts'

// CI is bound by its CPU, and a test waits far longer than one poll takes.
pollPatiently()
