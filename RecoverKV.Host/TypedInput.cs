using System.Text;
using RecoverKV.Client.Network;

namespace RecoverKV.Host;

/// <summary>The lines typed at a Windows console, in UTF-8 and with LF. Ctrl-Z ends the input.</summary>
internal sealed class TypedInput(TextReader console) : SequentialStream
{
    private ReadOnlyMemory<byte> _rest;

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count)
    {
        if (_rest.IsEmpty && count > 0 && console.ReadLine() is { } line and not ['\u001A', ..])
            _rest = Encoding.UTF8.GetBytes(line + "\n");
        count = Math.Min(count, _rest.Length);
        _rest[..count].CopyTo(buffer.AsMemory(offset));
        _rest = _rest[count..];
        return count;
    }
}
