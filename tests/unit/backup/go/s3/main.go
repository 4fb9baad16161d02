// A server with S3's API for tests. It keeps one bucket, "rq", in memory, and checks signatures.
//
//	s3 127.0.0.1:9000
//
// Like S3, it knows conditional uploads.
//
// Names of objects can ask for trouble: what is stored below damaged/ changes on its way, uploads
// below broken/ end in the middle, and those below stalled/ never do. The first upload below held/
// ends after somebody else has stored the object. Every other request for an object below busy/ gets
// the status 503. The session token "expired" is refused. Below encrypted/, the requests that create an
// object must name a KMS key, and no others may.
package main

import (
	"context"
	"encoding/hex"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/s3mem"
	"github.com/rclone/gofakes3/signature"
)

const expired = `<?xml version="1.0" encoding="UTF-8"?>
<Error><Code>ExpiredToken</Code><Message>The provided token has expired.</Message></Error>`

// damaged changes the first byte that it reads.
type damaged struct {
	io.ReadCloser
	done bool
}

func (d *damaged) Read(to []byte) (int, error) {
	n, err := d.ReadCloser.Read(to)
	if n > 0 && !d.done {
		to[0] ^= 1
		d.done = true
	}
	return n, err
}

func creates(r *http.Request) bool {
	query := r.URL.Query()
	return r.Method == http.MethodPut && !query.Has("partNumber") || r.Method == http.MethodPost && query.Has("uploads")
}

func namesKey(r *http.Request) bool {
	return r.Header.Get("X-Amz-Server-Side-Encryption") == "aws:kms" &&
		r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") == "alias/backups"
}

func main() {
	storage := s3mem.New()
	if err := storage.CreateBucket(context.Background(), "rq"); err != nil {
		log.Fatal(err)
	}
	keys := map[string]string{"key": "secret"}
	sound := gofakes3.New(storage, gofakes3.WithV4Auth(keys)).Server()
	// The library refuses KMS keys, and the signature covers their headers. So this server checks it, and
	// passes the request on without them.
	unchecked := gofakes3.New(storage).Server()
	serveEncrypted := func(w http.ResponseWriter, r *http.Request) {
		if signature.V4SignVerifyWithSecret(r, keys["key"]) != signature.ErrNone {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		r.Header.Del("X-Amz-Server-Side-Encryption")
		r.Header.Del("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
		unchecked.ServeHTTP(w, r)
	}
	var requests sync.Map // by method: how many there were below busy/
	isBusy := func(r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/busy/") {
			return false
		}
		count, _ := requests.LoadOrStore(r.Method, new(atomic.Int64))
		return count.(*atomic.Int64).Add(1)%2 == 1
	}
	// Whether another object is there than the request is to replace.
	isLate := func(r *http.Request) bool {
		match, none := r.Header.Get("If-Match"), r.Header.Get("If-None-Match")
		if r.Method == http.MethodGet || r.Method == http.MethodHead || match+none == "" {
			return false
		}
		object, err := storage.HeadObject(r.Context(), "rq", strings.TrimPrefix(r.URL.Path, "/rq/"))
		if err != nil {
			return match != ""
		}
		return none != "" || match != `"`+hex.EncodeToString(object.Hash)+`"`
	}
	var hasHeld atomic.Bool
	holdUntilStored := func(r *http.Request) {
		log.Print("held")
		for r.Context().Err() == nil {
			if _, err := storage.HeadObject(r.Context(), "rq", strings.TrimPrefix(r.URL.Path, "/rq/")); err == nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	handler := func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/held/") && r.Method == http.MethodPut && !hasHeld.Swap(true) {
			holdUntilStored(r)
		}
		is := func(folder string) bool {
			return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/"+folder+"/")
		}
		switch {
		case r.Header.Get("X-Amz-Security-Token") == "expired":
			w.WriteHeader(http.StatusBadRequest)
			io.WriteString(w, expired)
			return
		case strings.Contains(r.URL.Path, "/encrypted/") && creates(r) != namesKey(r):
			log.Print("wrong encryption: ", r.Method, " ", r.URL)
			w.WriteHeader(http.StatusForbidden)
			return
		case isLate(r):
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		case isBusy(r):
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case strings.Contains(r.URL.Path, "/encrypted/"):
			serveEncrypted(w, r)
			return
		case is("damaged"):
			r.Body = &damaged{ReadCloser: r.Body}
		case is("broken"):
			io.CopyN(io.Discard, r.Body, 10)
			panic(http.ErrAbortHandler)
		case is("stalled"):
			io.CopyN(io.Discard, r.Body, 10)
			log.Print("stalled")
			<-r.Context().Done()
			return
		}
		sound.ServeHTTP(w, r)
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(handler)))
}
