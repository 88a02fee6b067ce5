package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"hash"
	"hash/crc32"
	"net/http"

	"github.com/minio/minio-go/v7"
)

// crcFrom is the size from which an upload is worth the cheaper checksum.
const crcFrom = 512 << 10

// checksum is what the server compares an upload with. One field is set, in base64.
type checksum struct{ md5, crc string }

// checksumOf prefers CRC-32C, since MD5 takes about as much CPU as all else that a node does with a record. But every server verifies
// MD5, while some ignore the other checksums.
func (b *Bucket) checksumOf(ctx context.Context, key string, parts [][]byte) checksum {
	if sizeOf(parts) >= crcFrom && b.verifiesCRC(ctx, key+"-probe") {
		return checksum{crc: digest(crc32.New(crc32.MakeTable(crc32.Castagnoli)), parts)}
	}
	return checksum{md5: digest(md5.New(), parts)}
}

func digest(h hash.Hash, parts [][]byte) string {
	for _, part := range parts {
		h.Write(part)
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// verifiesCRC reports whether the server rejects an upload with a wrong CRC-32C. It tries that under an unused key, until it knows.
func (b *Bucket) verifiesCRC(ctx context.Context, key string) bool {
	if known := b.checksCRC.Load(); known != nil {
		return *known
	}
	err := b.put(ctx, key, [][]byte{[]byte("probe")}, checksum{crc: "AAAAAQ=="})
	if err == nil {
		_ = b.Delete(ctx, key) // or else it is collected with the failed uploads
	}
	r := minio.ToErrorResponse(err)
	verifies := r.Code == "BadDigest" || r.Code == "XAmzContentChecksumMismatch"
	if err == nil || r.StatusCode == http.StatusBadRequest || r.StatusCode == http.StatusNotImplemented {
		b.checksCRC.Store(&verifies)
	}
	return verifies
}
