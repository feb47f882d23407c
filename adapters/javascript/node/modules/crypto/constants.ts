// The constants of node:crypto that have a meaning in a task. The numbers are those of OpenSSL.

export const constants = {
  RSA_PKCS1_PADDING: 1,
  RSA_NO_PADDING: 3,
  RSA_PKCS1_OAEP_PADDING: 4,
  RSA_X931_PADDING: 5,
  RSA_PKCS1_PSS_PADDING: 6,
  RSA_PSS_SALTLEN_DIGEST: -1,
  RSA_PSS_SALTLEN_MAX_SIGN: -2,
  RSA_PSS_SALTLEN_AUTO: -2,
  POINT_CONVERSION_COMPRESSED: 2,
  POINT_CONVERSION_UNCOMPRESSED: 4,
  POINT_CONVERSION_HYBRID: 6,
};

/** The name of each curve in OpenSSL, and in a JSON Web Key. */
export const CURVES: Record<string, KeyKind> = { prime256v1: "P-256", secp384r1: "P-384", secp521r1: "P-521" };
