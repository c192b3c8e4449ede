# Runs docs/tour.md in PowerShell, on the C# files of the current directory, with the `recoverkv` on the path.
# A command must exit with 0 unless its comment says `exit code N`, and must print the text that its comment quotes.
$ErrorActionPreference = 'Stop'
$tour = (Get-Content -Raw -Encoding UTF8 "$PSScriptRoot/../../docs/tour.md") -split '\n## ' -like 'From the command line*'
$first, $lines = [regex]::Matches($tour, '(?s)```(?:sh|powershell)\n(.*?)\n```') |
    ForEach-Object { $_.Groups[1].Value -split '\n' }
if ($first -ne 'recoverkv up --fresh') { throw "unexpected first command: $first" }

$up = [Diagnostics.Process]::Start([Diagnostics.ProcessStartInfo]@{
    FileName = (Get-Command recoverkv).Source; Arguments = 'up --fresh'; WorkingDirectory = "$pwd"
    UseShellExecute = $false; RedirectStandardOutput = $true
})
$nodes = @()
try {
    do {
        ($line = $up.StandardOutput.ReadLine())
        if ($null -eq $line) { throw 'the cluster did not start' }
    } until ($line -match 'cluster ready')
    $null = $up.StandardOutput.ReadToEndAsync()

    $killed = $false
    foreach ($line in $lines) {
        "PS> $line"
        $global:LASTEXITCODE = 0
        ($output = Invoke-Expression $line)
        # Windows PowerShell knows the exit code only of a process whose handle it has opened.
        if ($line -match 'Stop-Process') { $killed = $load.Handle -and -not $load.HasExited }
        $expected = if ($line -match ' # exit code (\d)') { $Matches[1] } else { 0 }
        if ($LASTEXITCODE -ne $expected) { throw "expected exit code $expected, got $LASTEXITCODE" }
        if ($line -match ' # [^"]*"(.*)"' -and -not "$output".Contains($Matches[1])) {
            throw "expected the output: $($Matches[1])"
        }
    }
    if (-not $killed) { throw 'the sequencer was not killed during the load' }
    if ($load.ExitCode -ne 0) { throw "the load exited with $($load.ExitCode)" }

    $deadline = (Get-Date).AddMinutes(2)
    do {
        if ((Get-Date) -gt $deadline) { throw 'the killed node did not come back' }
        $alive = @((recoverkv status --json | ConvertFrom-Json).nodes | Where-Object mode -eq ALIVE)
    } until ($alive.Count -eq 3)
    $nodes = Get-Process -Id $alive.pid
}
finally {
    # The nodes stop when their parent is gone.
    $up | Stop-Process -ErrorAction Ignore
    $nodes | Wait-Process -Timeout 60
}
"ok - the tour passes in PowerShell $($PSVersionTable.PSVersion) on $([Environment]::OSVersion.Platform), " +
    "with $($after.Count) keys"
