using System.Text;
using RecoverKV.Host;

namespace RecoverKV.Specs.Host;

/// <summary>A terminal whose output is kept.</summary>
internal sealed class TestTerminal : IDisposable
{
    private readonly MemoryStream _output = new();
    private readonly StringWriter _error = new() { NewLine = "\n" };
    private readonly MemoryStream _input;
    private readonly TextWriter _sharedError;

    public TestTerminal(string input = "", bool outputIsTerminal = false)
        : this(Encoding.UTF8.GetBytes(input), outputIsTerminal)
    {
    }

    public TestTerminal(byte[] input, bool outputIsTerminal = false)
    {
        _input = new MemoryStream(input);
        _sharedError = TextWriter.Synchronized(_error);
        Terminal = new Terminal(_input, _output, _sharedError, outputIsTerminal);
    }

    public Terminal Terminal { get; }

    public string Output => Encoding.UTF8.GetString(_output.ToArray());

    public byte[] OutputBytes => _output.ToArray();

    public string Error
    {
        get
        {
            // A synchronized writer locks itself.
            lock (_sharedError) return _error.ToString();
        }
    }

    public void Dispose()
    {
        _input.Dispose();
        _output.Dispose();
        _sharedError.Dispose();
        _error.Dispose();
    }
}
