import {
  addCertificateRoute,
  deleteCertificateRoute,
  showCertificateRoute,
} from '../../protocol/access/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readPemFile } from '../core/pem-files.ts'

/** Commands for the certificate of the console and the REST API. Each affects only the server it runs on. */
export const certificateCommands: AdminCommandSpecs = {
  'config ts add certificate <file> key <key-file>': {
    summary: "Install a certificate from your CA for this server's console and REST API",
    values: {
      file: "path of a PEM file with the server's certificate, followed by its issuers",
      'key-file': 'path of a PEM file with the private key, without a passphrase',
    },
    examples: ['netq config ts add certificate fullchain.pem key privkey.pem'],
    readsFile: true,
    route: addCertificateRoute,
    body: (args) => ({
      certificate: readPemFile(String(args.file), 'certificate'),
      privateKey: readPemFile(String(args['key-file']), 'key'),
    }),
  },
  'config ts show certificate': {
    summary: "Show the certificate of this server's console and REST API, with its names and expiry",
    route: showCertificateRoute,
  },
  'config ts del certificate': {
    summary: "Delete this server's installed certificate and key, and return to the generated certificate",
    route: deleteCertificateRoute,
  },
}
