//! Which ID tokens count as a sign-in.

use jsonwebtoken::{EncodingKey, Header};
use serde_json::json;

use super::*;

fn provider() -> Provider {
    Provider {
        issuer: "https://id.test".to_owned(),
        client_id: "cloud".to_owned(),
        groups_claim: "realm.roles".to_owned(),
        ..Provider::default()
    }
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

fn claimed(issuer: &str, claims: &Value) -> Claimed {
    let mut provider = provider();
    (provider.issuer, provider.groups_claim) = (issuer.to_owned(), "groups".to_owned());
    let person = identity(&provider, claims, claims).unwrap();
    let gaps = gaps(&provider, &person, [claims, claims]);
    Claimed { person, gaps }
}

#[test]
fn a_private_google_account_does_not_belong_to_the_domain_of_its_address() {
    let google = |claims: Value| claimed("https://accounts.google.com", &claims);
    let private = google(json!({"sub": "1", "email": "a+old@example.com", "email_verified": true}));
    assert_eq!(private.person.email, None);
    assert!(
        private
            .describe()
            .contains("a+old@example.com of a private Google account")
    );

    for claims in [
        json!({"sub": "1", "email": "a@example.com", "email_verified": true, "hd": "example.com"}),
        json!({"sub": "1", "email": "a@gmail.com", "email_verified": true}),
    ] {
        assert_eq!(google(claims.clone()).person.name(), claims["email"]);
    }
}

#[test]
fn a_refusal_says_what_the_provider_has_sent() {
    let entra = json!({"sub": "1", "email": "a@example.com", "xms_edov": true, "_claim_names": {"groups": "src1"}});
    let entra = claimed("https://id.test", &entra);
    assert_eq!(entra.person.name(), "a@example.com");
    assert!(entra.describe().contains("too many groups"));

    let other = json!({"sub": "1", "email": "a@example.com", "email_verified": false, "groups": ["/operations"]});
    assert_eq!(
        claimed("https://id.test", &other).describe(),
        "The provider has sent the address a@example.com, but not that it is verified, and the groups /operations"
    );
    assert!(refusal(&provider(), Some("invalid_scope")).contains("--scopes"));
}

#[test]
fn a_token_from_the_future_is_blamed_on_the_clock() {
    let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let (key, header) = (
        EncodingKey::from_ec_der(&pair.serialize_der()),
        Header::new(Algorithm::ES256),
    );
    let keys = json!({"keys": [Jwk::from_encoding_key(&key, header.alg).unwrap()]});
    let claims = json!({"iss": "https://id.test", "aud": "cloud", "sub": "7", "nbf": 1u64 << 39, "exp": 1u64 << 40});

    let token = jsonwebtoken::encode(&header, &claims, &key).unwrap();
    let error = verify(&provider(), &token, &keys, "n").unwrap_err();
    assert!(error.contains("the clock of the provider"), "{error}");
}
