//! Which ID tokens count as a sign-in.

use jsonwebtoken::{EncodingKey, Header};
use serde_json::json;

use super::*;

fn provider() -> Provider {
    filled!(Provider {
        issuer: "https://id.test".to_owned(),
        client_id: "cloud".to_owned(),
        groups_claim: "realm.roles".to_owned()
    })
}

#[test]
fn a_token_counts_only_with_the_key_and_the_claims_of_this_sign_in() {
    let new_key = || {
        let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256);
        EncodingKey::from_ec_der(&pair.unwrap().serialize_der())
    };
    let (key, header) = (new_key(), Header::new(Algorithm::ES256));
    let keys =
        json!({"keys": [{"kty": "unknown"}, Jwk::from_encoding_key(&key, header.alg).unwrap()]});
    let good = json!({"iss": "https://id.test", "aud": "cloud", "sub": "7", "nonce": "n", "exp": 1u64 << 40});
    let check = |header: &Header, claims: &Value, key: &EncodingKey| {
        verify(
            &provider(),
            &jsonwebtoken::encode(header, claims, key).unwrap(),
            &keys,
            "n",
        )
    };
    assert_eq!(check(&header, &good, &key), Ok(good.clone()));
    assert!(check(&header, &good, &new_key()).is_err());
    assert!(
        check(
            &Header::new(Algorithm::HS256),
            &good,
            &EncodingKey::from_secret(b"a secret that a client could know").unwrap()
        )
        .is_err()
    );

    for (name, wrong) in [
        ("iss", json!("https://other.test")),
        ("aud", json!("other")),
        ("nonce", json!("m")),
        ("exp", json!(1)),
        ("azp", json!("other")),
    ] {
        let mut claims = good.clone();
        claims[name] = wrong;
        assert!(check(&header, &claims, &key).is_err(), "{name}");
        claims.as_object_mut().unwrap().remove(name);
        assert_eq!(
            check(&header, &claims, &key).is_ok(),
            name == "azp",
            "without {name}"
        );
    }
}

#[test]
fn only_a_verified_address_names_a_person() {
    let claims = json!({"sub": "boss@example.com", "email": "boss@example.com", "realm": {"roles": "staff"}});
    let person = identity(&provider(), &claims, &claims).unwrap();
    assert_eq!(
        (person.name(), &person.groups[..]),
        ("boss%40example.com", &["staff".to_owned()][..])
    );

    let more =
        json!({"sub": "boss@example.com", "email": "Dev@example.com", "email_verified": true});
    assert_eq!(
        identity(&provider(), &claims, &more).unwrap().name(),
        "dev@example.com"
    );
    assert!(identity(&provider(), &json!({"sub": "other"}), &more).is_err());
}
