# frozen_string_literal: true

require_relative '../minicloud/network/connection'
require_relative '../minicloud/network/addresses'

# The part of the extension `socket` that concerns TCP. The numbers are those of Linux.
class Socket < BasicSocket
  class ResolutionError < SocketError; end

  # Libraries pass these to functions that ignore most of them.
  module Constants
    {
      AF_UNSPEC: 0, AF_UNIX: 1, AF_INET: 2, AF_INET6: 10, PF_UNSPEC: 0, PF_UNIX: 1, PF_INET: 2, PF_INET6: 10,
      SOCK_STREAM: 1, SOCK_DGRAM: 2, IPPROTO_IP: 0, IPPROTO_TCP: 6, IPPROTO_UDP: 17, IPPROTO_IPV6: 41, SOL_SOCKET: 1,
      SOL_TCP: 6, SO_REUSEADDR: 2, SO_ERROR: 4, SO_SNDBUF: 7, SO_RCVBUF: 8, SO_KEEPALIVE: 9, SO_LINGER: 13,
      SO_RCVTIMEO: 20, SO_SNDTIMEO: 21, TCP_NODELAY: 1, AI_PASSIVE: 1, AI_CANONNAME: 2, AI_NUMERICHOST: 4,
      AI_ADDRCONFIG: 32, MSG_PEEK: 2, MSG_DONTWAIT: 64, SHUT_RD: 0, SHUT_WR: 1, SHUT_RDWR: 2, SOMAXCONN: 4096
    }.each { |name, value| const_set(name, value) }
  end
  include Constants

  class << self
    #: () -> String
    def gethostname = ENV.fetch('HOSTNAME', 'localhost')

    #: (*Object) -> Array[Array[Object]]
    def getaddrinfo(*args) = Addrinfo.getaddrinfo(*args).map { [*_1.fields, _1.afamily, _1.socktype, _1.protocol] }

    #: () -> Array[Addrinfo]
    def ip_address_list = [Addrinfo.ip('127.0.0.1'), Addrinfo.ip(gethostname)]

    #: (Integer, String) -> String
    def pack_sockaddr_in(port, host) = Addrinfo.tcp(host, port).to_sockaddr
    alias sockaddr_in pack_sockaddr_in

    #: (String | Addrinfo) -> [Integer, String]
    def unpack_sockaddr_in(address) = Addrinfo.of(address).ip_unpack.reverse

    #: [T] (String, Integer, *Object, ?connect_timeout: Numeric?, **Object) ?{ (Socket) -> T } -> (Socket | T)
    def tcp(host, port, *, connect_timeout: nil, open_timeout: nil, **)
      socket = new(:INET).tap { _1.__send__(:connect_to, host, port, connect_timeout || open_timeout) }
      block_given? ? yield(socket) : socket
    ensure
      socket&.close if block_given?
    end

    #: (?String?, Integer) -> Array[Socket]
    def tcp_server_sockets(host = nil, port) = [new(:INET).tap { _1.bind(Addrinfo.tcp(host, port)) }] # rubocop:disable Style/OptionalArguments
  end

  #: (Integer | Symbol, ?(Integer | Symbol), ?Integer) -> void
  def initialize(family, kind = SOCK_STREAM, _protocol = 0)
    is_tcp = [SOCK_STREAM, :STREAM, :SOCK_STREAM].include?(kind) && ![AF_UNIX, :UNIX, :AF_UNIX].include?(family)
    raise Errno::EPROTONOSUPPORT, 'Ruby has only TCP in a task' unless is_tcp

    super()
  end

  #: (String | Addrinfo) -> 0
  def connect(address)
    connect_nonblock(address, exception: false)
    wait_writable
    connect_nonblock(address, exception: false)
  end

  #: (String | Addrinfo, ?exception: bool) -> (0 | :wait_writable)
  def connect_nonblock(address, exception: true)
    raise Minicloud::Stream.error(state.write_end, "connect(2) for #{Addrinfo.of(address).inspect_sockaddr}") if state.write_end
    return exception ? raise(Errno::EISCONN) : 0 if state.handle

    state.writing ||= state.traffic = Minicloud::Host.start('connect', *Addrinfo.of(address).ip_unpack) do |error, values|
      state.writing = state.traffic = nil
      error ? state.write_end = error : adopt(values)
      state.changed.signal
    end
    exception ? raise(IO::EINPROGRESSWaitWritable, 'connect(2) would block') : :wait_writable
  end

  #: (String | Addrinfo) -> 0
  def bind(address) = listen_on(Addrinfo.of(address))

  #: (Integer) -> 0
  def listen(_backlog) = 0

  #: () -> [Socket, Addrinfo]
  def accept = take_client(Socket).then { [_1, _1.remote_address] }
end

# The base of the classes that take names.
class IPSocket < BasicSocket
  #: (String) -> String
  def self.getaddress(host) = Addrinfo.ip(host).ip_address

  #: (?Object) -> [String, Integer, String, String]
  def addr(_reverse = nil) = local_address.fields

  #: (?Object) -> [String, Integer, String, String]
  def peeraddr(_reverse = nil) = remote_address.fields
end

# A connection.
class TCPSocket < IPSocket
  #: (String?, Integer | String, *Object, ?connect_timeout: Numeric?, ?open_timeout: Numeric?, **Object) -> void
  def initialize(host, port, *, connect_timeout: nil, open_timeout: nil, **)
    super()
    connect_to(host, port, connect_timeout || open_timeout)
  end
end

# A listener.
class TCPServer < TCPSocket
  # WEBrick converts its listeners like this.
  #: (Integer) -> TCPServer
  def self.for_fd(number)
    original = ObjectSpace.each_object(Socket).find { !_1.closed? && _1.fileno == number } or raise Errno::EBADF
    allocate.tap do |server|
      original.instance_variables.each { server.instance_variable_set(_1, original.instance_variable_get(_1)) }
      # Its finalizer would close the socket.
      server.instance_variable_set(:@original, original)
      server.autoclose = true
    end
  end

  #: (?String?, Integer | String) -> void
  def initialize(host = nil, port) # rubocop:disable Lint/MissingSuper, Style/OptionalArguments
    BasicSocket.instance_method(:initialize).bind_call(self)
    listen_on(Addrinfo.tcp(host, port))
  end

  #: (Integer) -> 0
  def listen(_backlog) = 0

  #: () -> TCPSocket
  def accept = take_client(TCPSocket)

  #: (?exception: bool) -> (TCPSocket | :wait_readable)
  def accept_nonblock(exception: true)
    return accept if wait_readable(0)

    exception ? raise(IO::EAGAINWaitReadable, 'accept(2) would block') : :wait_readable
  end
end

# Libraries name these classes, even if they do not use them.
{ UDPSocket: IPSocket, UNIXSocket: BasicSocket, UNIXServer: BasicSocket }.each do |name, base|
  Object.const_set(name, Class.new(base) do
    define_method(:initialize) { |*| raise Errno::EPROTONOSUPPORT, "#{name} is not supported: Ruby has only TCP in a task" }
  end)
end
