import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { findValidityProblem, type PemFiles } from '../../common/certificate.ts';
import { excerpt } from '../../common/excerpt.ts';

// Node.js and OpenSSL do not say whose certificate was refused.
const OWN_REFUSED = 'the peer refuses the certificate of this node';
const PEER_REFUSED = 'the certificate of the peer is refused';
/** Maximum length of the details of a failed call, in characters. */
export const MAX_DETAILS = 1000;
/** An alert of OpenSSL that a peer sends. */
const ALERT = /\balert [\w ]*(?:certificate|unknown ca)/;

/** Returns why no peer can accept the certificate of this node. */
export function findOwnProblem({ cert }: PemFiles = {}): string | undefined {
  const problem = cert && findValidityProblem(new X509Certificate(cert));
  return problem && `the certificate of this node (memberships[].tls.cert) ${problem}`;
}

/** Adds to the details of a failed gRPC call whose certificate was refused. Shortens them, because the peer can send any text. */
export function explainFailure(text: string, tls: PemFiles | undefined): string {
  const details = excerpt(text, MAX_DETAILS);
  const [start, error] = details.split(/(?<=Last error: )(?:Error: )?/);
  if (error === undefined) return details;
  // Node.js closes the connection of a client with an invalid certificate without an alert.
  const silent = /^Failed to connect|ECONNRESET/.test(error) ? findOwnProblem(tls) : undefined;
  const reason = ALERT.test(error) ? OWN_REFUSED : error.includes('certificate') ? PEER_REFUSED : silent;
  return reason === undefined ? details : `${start}${reason}: ${error}`;
}

/** Returns why a TLS handshake that a peer began has failed, if a certificate is the reason. */
export function refusedHandshake({ message }: Error, { authorizationError }: TLSSocket): string | undefined {
  if (authorizationError) return `${PEER_REFUSED}: ${authorizationError}`;
  return ALERT.test(message) ? `${OWN_REFUSED}: ${ALERT.exec(message)?.[0]}` : undefined;
}
