/** Issues X.509 certificates (RFC 5280) with ECDSA P-256 keys, for CAs, nodes and clients. */
// @peculiar/x509 needs this polyfill to be loaded first.
import "reflect-metadata";
import { createPrivateKey, KeyObject } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/** A certificate and its private key, in PEM format. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateOrder {
  /** The common name. */
  readonly name: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The signing CA. Without one, the result is a self-signed CA certificate. */
  readonly authority?: KeyPair;
  /** A node's host names and IP addresses. Without any, the certificate is for a client only. */
  readonly hosts?: readonly string[];
}

export async function issueCertificate(order: CertificateOrder): Promise<KeyPair> {
  const { name, notBefore, notAfter, authority } = order;
  const { publicKey, privateKey } = await crypto.subtle.generateKey(ALGORITHM, true, ["sign"]);
  const subject = new x509.Name([{ CN: [{ utf8String: name }] }]);
  const issuer = authority && new x509.X509Certificate(authority.cert);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.subjectName ?? subject,
    notBefore,
    notAfter,
    publicKey,
    signingKey: authority ? await signingKeyOf(authority) : privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer?.publicKey ?? publicKey),
      ...usesOf(order),
    ],
  });
  return {
    cert: `${certificate.toString("pem")}\n`,
    key: KeyObject.from(privateKey).export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

/** A CA that another tool has created may have another curve, and a key in the SEC 1 format. */
function signingKeyOf({ key }: KeyPair): Promise<CryptoKey> {
  const jwk = createPrivateKey(key).export({ format: "jwk" });
  const algorithm = { name: "ECDSA", namedCurve: String(jwk.crv) };
  return crypto.subtle.importKey("jwk", jwk, algorithm, false, ["sign"]);
}

/** A node also needs client authentication, because it connects to the other nodes. */
function usesOf({ authority, hosts = [] }: CertificateOrder): x509.Extension[] {
  const isCa = authority === undefined;
  const { keyCertSign, digitalSignature } = x509.KeyUsageFlags;
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const uses = [
    new x509.BasicConstraintsExtension(isCa, undefined, true),
    new x509.KeyUsagesExtension(isCa ? keyCertSign : digitalSignature, true),
  ];
  if (isCa) return uses;
  if (hosts.length === 0) return [...uses, new x509.ExtendedKeyUsageExtension([clientAuth])];
  const names = hosts.map((value) => ({ type: isIP(value) ? "ip" : "dns", value }) as const);
  return [
    ...uses,
    new x509.ExtendedKeyUsageExtension([clientAuth, serverAuth]),
    new x509.SubjectAlternativeNameExtension(names),
  ];
}
