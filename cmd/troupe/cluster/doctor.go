package cluster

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

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/doctor"
)

func doctorCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var bundle string
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check the cluster against the production checklist, or write a bundle for a bug report",
		Long: "Checks nodes, racks, replication, clocks, file systems, limits, listeners, certificates and configs, and prints a remedy\n" +
			"for each finding. It changes nothing. It exits with 1 if there is a problem; warnings don't count. With --bundle, it exits\n" +
			"with 0 once the archive is written, which also works while nodes are down. The archive has no records and no secrets.\n" +
			"--bundle - writes it to standard output, and the findings to standard error.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		report := c.OutOrStdout()
		switch {
		case bundle == toStandardOutput && cli.IsTerminal(c.OutOrStdout()):
			return cli.Misusef("--bundle - would write an archive to a terminal: add > bundle.tar.gz, and give kubectl or docker exec no " +
				"-t")
		case bundle == toStandardOutput:
			report = c.ErrOrStderr()
		case c.Flags().Changed("bundle") && (bundle == "" || strings.HasPrefix(bundle, "-")):
			return cli.Misusef("invalid --bundle: got %q, want the name of a new file, such as bundle.tar.gz, or - for standard output",
				bundle)
		}
		e, err := examine(c.Context(), &o, bundle != "")
		if err != nil {
			return err
		}
		findings := e.Findings()
		if o.AsJSON {
			err = cli.PrintJSON(report, findings)
		} else {
			printFindings(report, findings)
		}
		switch {
		case err != nil:
			return err
		case bundle != "":
			return writeBundle(c.Context(), &o, e, bundle, c.OutOrStdout(), c.ErrOrStderr())
		case countFindings(findings, doctor.Problem) > 0:
			return errors.New("the cluster is not ready for production")
		}
		return nil
	}
	s.OperatorFlags(c, &o)
	c.Flags().StringVar(&bundle, "bundle", "",
		"also write a .tar.gz with the state, configs, metrics and recent logs to this new `FILE`, or with - to standard output")
	return c
}

const toStandardOutput = "-"

// examine fails only if the flags or credentials are wrong.
func examine(ctx context.Context, o *cli.Operator, withFiles bool) (*doctor.Examination, error) {
	if _, err := o.Resolve(); err != nil {
		return nil, err
	}
	if strings.Contains(o.Bootstrap+o.HTTP, "@") { // findings quote the addresses
		return nil, cli.Misusef("invalid address: got one with credentials, want HOST:PORT; give them with --user")
	}
	cl, err := o.Connect(ctx)
	if err != nil && cli.IsMisuse(err) || errors.Is(err, client.ErrLogin) || errors.Is(err, cli.ErrOtherCluster) {
		return nil, err
	}
	if err != nil {
		return doctor.Unreachable(err, time.Now()), nil
	}
	defer cl.Close()
	return doctor.Examine(ctx, cl, o.Timeout, withFiles, time.Now()), nil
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
			f.Check += ", node " + cli.Joined(f.Nodes)
		}
		fmt.Fprintf(w, "%s (%s): %s\n    remedy: %s\n", f.Severity, f.Check, cli.Printable(f.Text, ""), cli.Printable(f.Remedy, ""))
	}
	fmt.Fprintf(w, "%s, %s\n", wording.Counted(countFindings(all, doctor.Problem), "problem"),
		wording.Counted(countFindings(all, doctor.Warning), "warning"))
}

func writeBundle(ctx context.Context, o *cli.Operator, e *doctor.Examination, path string, out, notes io.Writer) error {
	own := map[string]string{"version.txt": version.ThisBuild().Version + "\n"}
	// A node that is fenced, or waits for a majority, responds only by HTTP. TROUPE_OPERATOR may be for another cluster.
	if o.Flags.Changed("operator") {
		for _, page := range []string{"readyz", "metrics"} {
			text, err := readPage(ctx, o, "/"+page)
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
func readPage(ctx context.Context, o *cli.Operator, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, o.Resolved.URL(o.HTTP)+path, nil)
	if err == nil {
		err = o.Resolved.Authorize(q)
	}
	if err != nil {
		return "", err
	}
	response, err := o.Resolved.HTTPClient().Do(q)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 64<<20))
	return string(text), err
}
