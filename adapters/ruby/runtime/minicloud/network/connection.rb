# frozen_string_literal: true

require_relative 'stream'

# A TCP socket of `guests/ruby`.
class BasicSocket < Minicloud::Stream
  singleton_class.attr_accessor :do_not_reverse_lookup #: bool
  attr_accessor :do_not_reverse_lookup #: bool
  attr_reader :local_address #: Addrinfo?

  #: () -> void
  def initialize = super(State.new(nil))

  #: () -> Addrinfo
  def remote_address = @remote_address || raise(Errno::ENOTCONN)

  #: () -> String
  def getsockname = local_address.to_sockaddr

  #: () -> String
  def getpeername = remote_address.to_sockaddr

  # The node chooses the options.
  #: (*Object) -> 0
  def setsockopt(*) = 0

  #: (Integer, ?Integer, ?String?) -> String?
  def recv(length, flags = 0, into = nil)
    return if eof?

    flags.anybits?(Socket::MSG_PEEK) ? state.buffer.byteslice(0, length) : readpartial(length, into)
  end

  #: (Integer, ?Integer, ?String?, ?exception: bool) -> (String | :wait_readable | nil)
  def recv_nonblock(length, flags = 0, into = nil, exception: true)
    return recv(length, flags, into) if wait_readable(0)

    exception ? raise(IO::EAGAINWaitReadable, 'recvfrom(2) would block') : :wait_readable
  end

  #: (String, ?Integer) -> Integer
  def send(bytes, _flags = 0) = write(bytes)

  #: (?(Integer | Symbol)) -> 0
  def shutdown(how = Socket::SHUT_RDWR)
    close_read unless [Socket::SHUT_WR, :WR, :SHUT_WR].include?(how)
    close_write unless [Socket::SHUT_RD, :RD, :SHUT_RD].include?(how) || state.write_end
    state.changed.signal
    0
  end

  #: () -> bool
  def readable?
    return super unless @clients

    check_open
    state.reading ||= Minicloud::Host.start('accept', state.handle) { |*outcome| arrived(*outcome) } if @clients.empty?
    @clients.any?
  end

  protected

  # The values are the handle, and the addresses and ports of both sides.
  #: (Array[String]) -> self
  def adopt((handle, *addresses))
    state.handle = handle
    @local_address, @remote_address = addresses.each_slice(2).map do |ip, port|
      Addrinfo.new("#{port} #{ip}".force_encoding(Encoding::US_ASCII))
    end
    self
  end

  private

  # Tries each address of a name.
  #: (String?, Integer | String, Numeric?) -> void
  def connect_to(host, port, timeout)
    error = nil
    Addrinfo.getaddrinfo(host || 'localhost', port, timeout:).sort_by(&:afamily).each do |address|
      error, values = Minicloud::Host.call('connect', *address.ip_unpack, timeout:) || 'ETIMEDOUT'
      return adopt(values) unless error
    end
    raise Minicloud::Stream.error(error, "connect(2) for #{host.inspect} port #{port}")
  end

  # A task has only IPv4.
  #: (Addrinfo) -> 0
  def listen_on(address)
    ip = address.ip_address == '::' ? '0.0.0.0' : address.ip_address
    error, values = Minicloud::Host.call('listen', ip, address.ip_port)
    raise Minicloud::Stream.error(error, "bind(2) for #{ip.inspect} port #{address.ip_port}") if error

    @clients = []
    Minicloud::Host.tell('ready')
    adopt(values).then { 0 }
  end

  #: (String?, Array[String]) -> void
  def arrived(error, values)
    state.reading = nil
    @clients << [error, values]
    state.changed.signal
  end

  #: (Class) -> BasicSocket
  def take_client(kind)
    wait_readable
    error, values = @clients.shift
    raise failure(error) if error

    kind.allocate.tap { BasicSocket.instance_method(:initialize).bind_call(_1) }.adopt(values)
  end
end
