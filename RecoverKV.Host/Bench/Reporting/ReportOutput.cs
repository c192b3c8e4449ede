using System.Text.Json;
using RecoverKV.Client;

namespace RecoverKV.Host.Bench.Reporting;

/// <summary>Gives a report out: to the terminal, and to files.</summary>
internal static class ReportOutput
{
    private static readonly BenchJson Indented = new(new JsonSerializerOptions
    {
        WriteIndented = true,
        NewLine = "\n",
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    /// <summary>Writes it; the exit code: 1 if a promise was broken, 3 if calls failed.</summary>
    public static int Write(Terminal terminal, Report report, string? json, string? html)
    {
        // First the files: who reads the table may stop doing so.
        if (json is not null and not "-") File.WriteAllText(json, Json(report) + "\n");
        if (html is not null and not "-") File.WriteAllText(html, ReportHtml.Page(report));
        if (json == "-") terminal.Out.WriteLine(Json(report));
        else if (html == "-") terminal.Out.Write(ReportHtml.Page(report));
        else ReportTable.Write(terminal, report);
        if (DescribeProblem(report) is { } problem)
            terminal.Error.WriteLine($"{Failures.Prefix}{Printable.Line(problem)}");
        if (!report.Check.Holds) return ExitCode.Negative;
        return report.Errors > 0 ? ExitCode.NotDone : ExitCode.Done;
    }

    /// <summary>The report as JSON.</summary>
    public static string Json(Report report) => JsonSerializer.Serialize(report, Indented.Report);

    private static string? DescribeProblem(Report report)
    {
        var check = report.Check;
        if (check.Wrong > 0) return $"{check.Wrong} reads were wrong: {check.AWrong}";
        if (!check.Holds) return $"{check.Acknowledged - check.ReadBack} acknowledged writes could not be read back";
        return report.Errors > 0
            ? $"{report.Errors} requests failed, "
                + $"for example: {report.Operations.Select(o => o.AnError).First(e => e is not null)}"
            : null;
    }
}
