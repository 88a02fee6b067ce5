package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/doctor"
)

func (s shell) clusterDoctor() *cobra.Command {
	var o operator
	var bundle string
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check the cluster against the production checklist, or write a bundle for a bug report",
		Long: "Checks nodes, racks, replication, clocks, file systems, limits, listeners, certificates and configs, and prints a remedy\n" +
			"for each finding. It changes nothing. It exits with 1 if there is a problem; warnings don't count. With --bundle, it exits\n" +
			"with 0 once the archive is written, which also works while nodes are down. The archive has no records and no secrets.\n" +
			"--bundle - writes it to standard output, and the findings to standard error.",
		Args: arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		report := c.OutOrStdout()
		switch {
		case bundle == toStandardOutput && isTerminal(c.OutOrStdout()):
			return misusef("--bundle - would write an archive to a terminal: add > bundle.tar.gz, and give kubectl or docker exec no -t")
		case bundle == toStandardOutput:
			report = c.ErrOrStderr()
		case c.Flags().Changed("bundle") && (bundle == "" || strings.HasPrefix(bundle, "-")):
			return misusef("invalid --bundle: got %q, want the name of a new file, such as bundle.tar.gz, or - for standard output", bundle)
		}
		e, err := o.examine(c.Context(), bundle != "")
		if err != nil {
			return err
		}
		findings := e.Findings()
		if o.asJSON {
			err = printJSON(report, findings)
		} else {
			printFindings(report, findings)
		}
		switch {
		case err != nil:
			return err
		case bundle != "":
			return o.writeBundle(c.Context(), e, bundle, c.OutOrStdout(), c.ErrOrStderr())
		case countFindings(findings, doctor.Problem) > 0:
			return errors.New("the cluster is not ready for production")
		}
		return nil
	}
	s.operatorFlags(c, &o)
	c.Flags().StringVar(&bundle, "bundle", "",
		"also write a .tar.gz with the state, configs, metrics and recent logs to this new `FILE`, or with - to standard output")
	return c
}

const toStandardOutput = "-"

// examine fails only if the flags or credentials are wrong.
func (o *operator) examine(ctx context.Context, withFiles bool) (*doctor.Examination, error) {
	if _, err := o.resolve(); err != nil {
		return nil, err
	}
	if strings.Contains(o.bootstrap+o.http, "@") { // findings quote the addresses
		return nil, misusef("invalid address: got one with credentials, want HOST:PORT; give them with --user")
	}
	cl, err := o.connect(ctx)
	if _, wrong := errors.AsType[misuse](err); wrong || errors.Is(err, client.ErrLogin) || errors.Is(err, errOtherCluster) {
		return nil, err
	}
	if err != nil {
		return doctor.Unreachable(err, time.Now()), nil
	}
	defer cl.Close()
	return doctor.Examine(ctx, cl, o.timeout, withFiles, time.Now()), nil
}

func countFindings(all []doctor.Finding, severity string) (n int64) {
	for _, f := range all {
		if f.Severity == severity {
			n++
		}
	}
	return n
}

func printFindings(w io.Writer, all []doctor.Finding) {
	for _, f := range all {
		if len(f.Nodes) > 0 {
			f.Check += ", node " + joined(f.Nodes)
		}
		fmt.Fprintf(w, "%s (%s): %s\n    remedy: %s\n", f.Severity, f.Check, printable(f.Text, ""), printable(f.Remedy, ""))
	}
	fmt.Fprintf(w, "%s, %s\n", counted(countFindings(all, doctor.Problem), "problem"),
		counted(countFindings(all, doctor.Warning), "warning"))
}

func (o *operator) writeBundle(ctx context.Context, e *doctor.Examination, path string, out, notes io.Writer) error {
	own := map[string]string{"version.txt": thisBuild().Version + "\n"}
	// A node that is fenced, or waits for a majority, responds only by HTTP. TROUPE_OPERATOR may be for another cluster.
	if o.flags.Changed("operator") {
		for _, page := range []string{"readyz", "metrics"} {
			text, err := o.readPage(ctx, "/"+page)
			if err != nil {
				text = err.Error() + "\n"
			}
			own["operator/"+page+".txt"] = text
		}
	}
	const wrote = "wrote %s; it names hosts, topics and groups, so look through it before you publish it\n"
	if path == toStandardOutput {
		if err := e.WriteBundle(out, own); err != nil {
			return fmt.Errorf("writing the bundle to standard output: %w", err)
		}
		fmt.Fprintf(notes, wrote, "the bundle")
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("creating the bundle: %w; name another file, or - for standard output", err)
	}
	if err := errors.Join(e.WriteBundle(f, own), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("writing the bundle: %w", err), os.Remove(path))
	}
	fmt.Fprintf(notes, wrote, path)
	return nil
}

// readPage returns a page of the HTTP listener, whatever its status is.
func (o *operator) readPage(ctx context.Context, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, o.resolved.url(o.http)+path, nil)
	if err == nil {
		err = o.resolved.authorize(q)
	}
	if err != nil {
		return "", err
	}
	response, err := o.resolved.httpClient().Do(q)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 64<<20))
	return string(text), err
}
