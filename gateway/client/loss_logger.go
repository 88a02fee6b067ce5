package client

import "log/slog"

// LossLogger returns where a library on top of a client reports records that are lost or stuck: the logger of WithLogger, or else
// slog.Default().
func LossLogger(c Client) *slog.Logger {
	inner, err := innerClient(c, "LossLogger")
	if err != nil {
		return slog.Default()
	}
	return inner.cfg.lossLog()
}
