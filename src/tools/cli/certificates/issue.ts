/** Issues X.509 certificates (RFC 5280) with ECDSA P-256 keys, for CAs, nodes and clients. */
import { generateKeyPairSync, hash, randomBytes, sign, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";

const COMMON_NAME = "2.5.4.3";
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: "1.2.840.10045.4.3.2" });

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

export function issueCertificate(order: CertificateOrder): KeyPair {
  const { name, notBefore, notAfter, authority } = order;
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const der = publicKey.export({ type: "spki", format: "der" });
  const own = {
    subject: nameOf(name),
    subjectPublicKeyInfo: AsnConvert.parse(der, x509.SubjectPublicKeyInfo),
  };
  const issuer = authority === undefined ? own : contentOf(authority.cert);
  const keyIdentifier = new x509.KeyIdentifier(idOf(issuer));
  const tbsCertificate = new x509.TBSCertificate({
    ...own,
    version: x509.Version.v3,
    issuer: issuer.subject,
    signature: ECDSA_WITH_SHA256,
    // The first byte keeps the number positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(16)).buffer,
    validity: new x509.Validity({ notBefore, notAfter }),
    extensions: new x509.Extensions([
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(own))),
      extension(
        x509.id_ce_authorityKeyIdentifier,
        new x509.AuthorityKeyIdentifier({ keyIdentifier }),
      ),
      ...usesOf(order),
    ]),
  });
  const signature = sign("sha256", bytesOf(tbsCertificate), authority?.key ?? privateKey);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: ECDSA_WITH_SHA256,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return {
    cert: new X509Certificate(bytesOf(certificate)).toString(),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

/** A node also needs client authentication, because it connects to the other nodes. */
function usesOf({ authority, hosts = [] }: CertificateOrder): x509.Extension[] {
  const cA = authority === undefined;
  const { keyCertSign, digitalSignature } = x509.KeyUsageFlags;
  const uses = [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA }), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(cA ? keyCertSign : digitalSignature), true),
  ];
  if (cA) return uses;
  const ends = [x509.id_kp_clientAuth, ...(hosts.length > 0 ? [x509.id_kp_serverAuth] : [])];
  uses.push(extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(ends)));
  if (hosts.length === 0) return uses;
  const names = hosts.map((host) => {
    return new x509.GeneralName(isIP(host) ? { iPAddress: host } : { dNSName: host });
  });
  return [...uses, extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))];
}

function extension(extnID: string, value: object, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(bytesOf(value)) });
}

function nameOf(utf8String: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function contentOf(cert: string): x509.TBSCertificate {
  return AsnConvert.parse(new X509Certificate(cert).raw, x509.Certificate).tbsCertificate;
}

/** Computes a key identifier by method 1 of RFC 5280, section 4.2.1.2. */
function idOf({ subjectPublicKeyInfo }: Pick<x509.TBSCertificate, "subjectPublicKeyInfo">): Buffer {
  return hash("sha1", Buffer.from(subjectPublicKeyInfo.subjectPublicKey), "buffer");
}

function bytesOf(value: object): Buffer {
  return Buffer.from(AsnConvert.serialize(value));
}
