// A server with the API of Google Cloud Storage for tests, and with the one that gives tokens to
// service accounts. It keeps one bucket, "rq", in memory.
//
//	gcs 127.0.0.1:9001 account.json
//
// It writes the file of a service account, and lets only that one in.
package main

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/fsouza/fake-gcs-server/fakestorage"
)

const (
	email = "backups@example.com"
	scope = "https://www.googleapis.com/auth/devstorage.read_write"
	token = "a-token"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func writeAccount(path, tokenURI string, key *rsa.PrivateKey) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(err)
	account, err := json.Marshal(map[string]string{
		"type":         "service_account",
		"client_email": email,
		"private_key":  string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
		"token_uri":    tokenURI,
	})
	must(err)
	must(os.WriteFile(path+".new", account, 0o600))
	must(os.Rename(path+".new", path))
}

// isGood tells whether the account signed this assertion, for this server and this time.
func isGood(assertion, tokenURI string, key *rsa.PublicKey) bool {
	parts := strings.Split(assertion, ".")
	if len(parts) != 3 {
		return false
	}
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil {
		return false
	}
	digest := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	if rsa.VerifyPKCS1v15(key, crypto.SHA256, digest[:], signature) != nil {
		return false
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return false
	}
	var claims struct {
		Iss, Scope, Aud string
		Iat, Exp        int64
	}
	if json.Unmarshal(text, &claims) != nil {
		return false
	}
	now := time.Now().Unix()
	return claims.Iss == email && claims.Scope == scope && claims.Aud == tokenURI &&
		claims.Iat <= now+5 && now < claims.Exp
}

func main() {
	address := os.Args[1]
	tokenURI := "http://" + address + "/token"
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(err)
	storage, err := fakestorage.NewServerWithOptions(fakestorage.Options{NoListener: true})
	must(err)
	storage.CreateBucketWithOpts(fakestorage.CreateBucketOpts{Name: "rq"})
	objects := storage.HTTPHandler()
	handler := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			if !isGood(r.FormValue("assertion"), tokenURI, &key.PublicKey) {
				http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
				return
			}
			io.WriteString(w, `{"access_token":"`+token+`","expires_in":3599,"token_type":"Bearer"}`)
			return
		}
		if r.Header.Get("Authorization") != "Bearer "+token {
			http.Error(w, "who are you?", http.StatusUnauthorized)
			return
		}
		if strings.HasPrefix(r.URL.Path, "/upload/") {
			log.Printf("upload with key %q", r.URL.Query().Get("kmsKeyName"))
		}
		objects.ServeHTTP(w, r)
	}
	writeAccount(os.Args[2], tokenURI, key)
	log.Fatal(http.ListenAndServe(address, http.HandlerFunc(handler)))
}
